// Package winshell notices what cmd and PowerShell have done to a command's arguments.
//
// A Windows program gets one line, and splits it by rules that these shells do not follow. cmd passes single quotes on,
// and PowerShell before 7.3 does not escape double quotes, so that ["1"] would arrive as [1]. The line still shows what
// was typed. Arguments that come from any other program stay as they are.
package winshell

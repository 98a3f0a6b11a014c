// Package powershell pastes the Windows page, the examples of help, and hints into PowerShell and cmd, under Wine.
//
// Run it with tools/powershell.sh. PowerShell 7 stands in for 5.1, with that version's name, its way of passing
// arguments and its encoding of pipes.
package powershell

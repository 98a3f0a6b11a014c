package program

import "golang.org/x/sys/windows"

// console holds the code pages of a console, or zeros if the process has no console. cmd, PowerShell and .NET use them even for pipes.
type console struct{ input, output uint32 }

func currentConsole() (c console) {
	c.input, _ = windows.GetConsoleCP()
	c.output, _ = windows.GetConsoleOutputCP()
	return c
}

// useUTF8 switches the console to UTF-8. It runs before each program, because an earlier program, or another worker in
// this console, may have changed the code pages.
func (c console) useUTF8() {
	const utf8 = 65001
	if c != (console{}) {
		console{utf8, utf8}.restore()
	}
}

// restore sets the console's code pages to those in c.
func (c console) restore() {
	if c != (console{}) && c != currentConsole() {
		_, _ = windows.SetConsoleCP(c.input), windows.SetConsoleOutputCP(c.output) // they fail only if the console has gone
	}
}

package httpapi

import (
	"strings"

	"raftboard/internal/errors/hint"
)

// syntax is that of the caller's shell. In Windows PowerShell, curl is another name for Invoke-WebRequest.
// The real curl does not say on which system it runs.
func (g *guess) syntax() hint.Syntax {
	if strings.Contains(g.r.UserAgent(), "PowerShell/") {
		return hint.Windows
	}
	return hint.POSIX
}

func (c correctedRequest) forPowerShell() string {
	quote := hint.Windows.SingleQuote
	line := "Invoke-RestMethod -Method " + c.method + " " + quote(c.url)
	switch {
	case c.body == bodyInFile:
		line += " -InFile FILE"
	case c.body != "": // without the charset, PowerShell before 7.4 does not send UTF-8
		line += " -ContentType 'application/json; charset=utf-8' -Body " + quote(c.body)
	}
	var headers []string
	for _, h := range c.headers {
		headers = append(headers, quote(h.name)+" = "+quote(h.text))
	}
	if len(headers) > 0 {
		line += " -Headers @{" + strings.Join(headers, "; ") + "}"
	}
	return line
}

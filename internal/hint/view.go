package hint

// A View is the answer to a view query: a text that shows a part of the board. Its footer may give advice, in the form of a shell
// command that finds what was left out. AdviceFrom and AdviceTo are the byte offsets of that advice in the text.
type View interface {
	GetText() string
	GetAdviceFrom() uint32
	GetAdviceTo() uint32
}

// InView returns the text of a view with other advice in its footer. A text without advice stays as it is.
func InView(v View, advice string) string {
	text, from, to := v.GetText(), int(v.GetAdviceFrom()), int(v.GetAdviceTo())
	if from >= to || to > len(text) {
		return text
	}
	return text[:from] + advice + text[to:]
}

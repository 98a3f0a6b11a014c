package client

// ForOtherDisks lets a test on any disk end an attempt as a download on a Mac would.
func ForOtherDisks(err error) error { return forOtherDisks(err) }

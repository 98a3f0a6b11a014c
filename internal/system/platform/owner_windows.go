package platform

import "os"

// On Windows a new file inherits the access rules of its directory by itself.

func Inherit(*os.File, string) error            { return nil }
func GiveToDirectoryOwner(string, string) error { return nil }

// IsPrivate is for the temporary directory, of which each user has their own on Windows.
func IsPrivate(os.FileInfo) bool { return true }

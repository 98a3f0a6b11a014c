//go:build !medium && !long

package main

const allScripts = false

//go:build !unix

package userkey

import "io/fs"

// homeVariable is the environment variable that names the home directory.
const homeVariable = "USERPROFILE"

// checkOwn accepts every file. On Windows, the files in a home directory inherit an access list
// that keeps other users out.
func checkOwn(string, fs.FileInfo, fs.FileMode) error { return nil }

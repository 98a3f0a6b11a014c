// Package strictjson helps the readers of users' JSON. It finds text that encoding/json would alter,
// and words that package's errors for people and models.
package strictjson

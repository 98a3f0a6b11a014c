// Package transcript has the commands under "transcript": messages, what an agent was shown, digests and standings.
package transcript

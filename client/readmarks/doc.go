// Package readmarks marks messages as read that their recipient was shown outside the order of its inbox, such as
// an answer that it waited for.
package readmarks

package units

import (
	"fmt"
	"net/http"
	"net/mail"
	"strconv"
	"strings"
	"time"
)

// ParseDelay reads a duration with its unit, or a value of HTTP's header Retry-After: seconds or a date. A server may
// name any time, even a past one, so those two forms are kept between 0 and 24 hours, the longest delay that a
// failure or a release can set.
func ParseDelay(text string) (time.Duration, error) {
	const longest = 24 * time.Hour
	text = strings.TrimSpace(text)
	if seconds, err := strconv.ParseFloat(text, 64); err == nil && seconds >= 0 {
		return time.Duration(min(seconds, longest.Seconds()) * float64(time.Second)).Round(time.Microsecond), nil
	}
	for _, parse := range []func(string) (time.Time, error){http.ParseTime, mail.ParseDate} { // some servers write +0000 for GMT
		if date, err := parse(text); err == nil {
			return min(max(time.Until(date), 0), longest).Round(time.Millisecond), nil
		}
	}
	if d, err := ParseDuration(text); err == nil {
		return d, nil
	}
	return 0, fmt.Errorf("%.60q is neither seconds, an HTTP date nor a duration such as 30s", text)
}

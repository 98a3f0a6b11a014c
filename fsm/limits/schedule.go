package limits

// The limits of schedules.
const (
	MaxScheduleTextBytes  = 256 // of a cron expression or a time zone
	MaxScheduleValueBytes = 8 << 10
	MaxDueSpans           = 16                  // ranges of posted times that a schedule remembers
	MaxDueMs              = 253_402_128_000_000 // two days before the year 10000, which RFC 3339 cannot write

	maxIntervalMs = 366 * 24 * 3_600_000
)

// IsInterval tells whether a schedule may repeat so often. The keys of its items count whole seconds.
func IsInterval(ms int64) bool { return ms > 0 && ms <= maxIntervalMs && ms%1000 == 0 }

package units

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"raftboard/internal/lazyregexp"
)

// sizeForm is a constant: its groups are the number, the unit's letter (k, m, g or t), and the i of a binary unit.
var sizeForm = lazyregexp.New(`^(\d{1,20}(?:\.\d{1,20})?) ?(?i:([kmgt])(i)?)?[bB]?$`)

// ParseSize reads a number of bytes, such as 4096, 200KB or 1.5GiB. KB, MB, GB and TB count in thousands,
// KiB, MiB, GiB and TiB in 1,024s, and the B may be left out. A part of a byte is dropped.
func ParseSize(text string) (uint64, error) {
	m := sizeForm.FindStringSubmatch(text)
	isFractionWithoutUnit := m != nil && m[2] == "" && strings.Contains(m[1], ".")
	if m == nil || isFractionWithoutUnit {
		return 0, fmt.Errorf("%q is not a size such as 4096, 512KiB or 2GiB", text)
	}
	number, letter, isBinary := m[1], m[2], m[3] != ""
	size, _ := new(big.Rat).SetString(number) // the form admits only numbers
	step := big.NewRat(1000, 1)
	if isBinary {
		step.SetInt64(1024)
	}
	// The index is the unit's power: 1 for k, up to 4 for t, and 0 without a unit.
	for range strings.Index("_kmgt", strings.ToLower(letter)) {
		size.Mul(size, step)
	}
	whole := new(big.Int).Quo(size.Num(), size.Denom())
	if !whole.IsUint64() {
		return 0, fmt.Errorf("%q is too large", text)
	}
	if whole.Sign() == 0 && size.Sign() > 0 {
		return 1, nil // 0 would ask for a default
	}
	return whole.Uint64(), nil
}

// Size shows a size in one binary unit: "812 B", "1.9 KiB", "14.2 MiB".
func Size(n uint64) string {
	if n < 1024 {
		return fmt.Sprintf("%d B", n)
	}
	names := []string{"KiB", "MiB", "GiB", "TiB"}
	unit, i := uint64(1024), 0 // unit is the number of bytes in one names[i]
	for n/unit >= 1024 && i < len(names)-1 {
		unit, i = unit*1024, i+1
	}
	return fmt.Sprintf("%.1f %s", float64(n)/float64(unit), names[i])
}

// ParseDuration is time.ParseDuration for a duration that may start with days, as in 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	inHours := text
	if before, rest, found := strings.Cut(text, "d"); found {
		if days, err := strconv.ParseFloat(before, 64); err == nil {
			inHours = strconv.FormatFloat(24*days, 'f', -1, 64) + "h" + rest
		}
	}
	d, err := time.ParseDuration(inHours)
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration such as 90s, 15m, 12h or 7d", text)
	}
	return d, nil
}

// ParseMillis reads a number of milliseconds, or a duration with its unit. It rounds up, because 0 would
// ask for a default.
func ParseMillis(text string) (uint64, error) {
	if ms, err := strconv.ParseUint(text, 10, 64); err == nil {
		return ms, nil
	}
	d, err := ParseDuration(text)
	if err == nil && d < 0 {
		return 0, fmt.Errorf("%q is below 0", text)
	}
	return (uint64(d) + uint64(time.Millisecond) - 1) / uint64(time.Millisecond), err
}

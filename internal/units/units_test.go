package units

import "testing"

func TestSizesTakeBinaryAndDecimalUnits(t *testing.T) {
	for text, want := range map[string]uint64{"0": 0, "4096": 4096, "12B": 12, "1MiB": 1 << 20, "1 mib": 1 << 20, "2Gi": 2 << 30, "200KB": 200_000,
		"1.5GiB": 3 << 29, "1T": 1e12, "0.0001KiB": 1, "18446744073709551615": 1<<64 - 1} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "MiB", "-1", "1.5", "1,5GiB", "1iB", "1PiB", "24h", "1e3", "18446744073709551616", "20000000TiB"} {
		if got, err := ParseSize(text); err == nil {
			t.Errorf("%q was read as %d", text, got)
		}
	}
}

func TestMillisecondsTakeUnitsAndAreNeverRoundedToZero(t *testing.T) {
	for text, want := range map[string]uint64{"0": 0, "1500": 1500, "90s": 90_000, "24h": 86_400_000, "1d12h": 129_600_000, "1us": 1} {
		if got, err := ParseMillis(text); err != nil || got != want {
			t.Errorf("%q is %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "-1s", "-5", "1MiB", "d", "999999999d"} {
		if got, err := ParseMillis(text); err == nil {
			t.Errorf("%q was read as %d", text, got)
		}
	}
}

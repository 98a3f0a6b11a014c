package gatewaytest

import (
	"os"
	"path/filepath"
)

// DamageAttachments changes the last byte of each part in the store.
func (c *Cluster) DamageAttachments() {
	c.t.Helper()
	// The name of a part begins with its offset, padded with zeros.
	parts, _ := filepath.Glob(filepath.Join(c.AttachmentsDir, "*", "parts", "*", "0*"))
	for _, part := range parts {
		data, err := os.ReadFile(part)
		if err == nil {
			data[len(data)-1]++
			err = os.WriteFile(part, data, 0o600)
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

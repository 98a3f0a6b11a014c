package backlogfile

// Identity is equal for two values under one key if they are the same in any JSON spelling.
func Identity(key string, value []byte) string { return key + hash([]byte(canonical(value))) }

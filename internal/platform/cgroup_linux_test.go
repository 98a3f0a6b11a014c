package platform

import (
	"testing"
	"testing/fstest"
)

func TestTheMemoryLimitIsTheLowestOfTheCgroupsAboveTheProcess(t *testing.T) {
	const v2 = "30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  uint64
	}{
		"no cgroups": {nil, 0},
		"version 2 without a limit": {map[string]string{"proc/self/cgroup": "0::/a\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/a/memory.max": "max\n"}, 0},
		"version 2, where the slice is lower than the unit": {map[string]string{"proc/self/cgroup": "0::/a.slice/b.service\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/a.slice/memory.max": "1000\n", "sys/fs/cgroup/a.slice/b.service/memory.max": "2000\n"}, 1000},
		"version 2 in a container, with a soft limit": {map[string]string{"proc/self/cgroup": "0::/\n", "proc/self/mountinfo": v2,
			"sys/fs/cgroup/memory.max": "3000\n", "sys/fs/cgroup/memory.high": "2500\n"}, 2500},
		"version 1 in a container, which sees its group as the top": {map[string]string{"proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/1\n0::/\n",
			"proc/self/mountinfo":                        "31 23 0:27 /docker/1 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "4000\n"}, 4000},
		"version 1 in a container, with the limit on a parent that it cannot see": {map[string]string{"proc/self/cgroup": "4:memory:/pod/1\n",
			"proc/self/mountinfo":      "31 23 0:27 /pod/1 /cg ro - cgroup cgroup rw,memory\n",
			"cg/memory.limit_in_bytes": "9223372036854771712\n",
			"cg/memory.stat":           "cache 1\nhierarchical_memory_limit 4500\nhierarchical_memsw_limit 9000\n"}, 4500},
		"version 1 on a host": {map[string]string{"proc/self/cgroup": "4:cpu,memory:/a\n",
			"proc/self/mountinfo":          "31 23 0:27 / /cg rw - cgroup cgroup rw,cpu,memory\n",
			"cg/memory.limit_in_bytes":     "9223372036854771712\n",
			"cg/a/memory.limit_in_bytes":   "5000\n",
			"cg/a/b/memory.limit_in_bytes": "1\n"}, 5000},
	} {
		root := fstest.MapFS{}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := cgroupLimit(root); got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
	}
}

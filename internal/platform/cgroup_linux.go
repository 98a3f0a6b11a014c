package platform

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// cgroupLimit is the lowest memory limit of this process's cgroup and of those above it, in version 1 or 2.
// It is 0 if there is none. root is the file system from /.
func cgroupLimit(root fs.FS) (limit uint64) {
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // a kernel without cgroups has neither file
	mounts, _ := fs.ReadFile(root, "proc/self/mountinfo")
	for line := range strings.Lines(string(groups)) {
		group := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers, path
		if len(group) < 3 {
			continue
		}
		controllers, groupPath := group[1], group[2]
		// The line of version 2 names no controllers. Of the lines of version 1, only that of the memory controller matters.
		kind, files := "cgroup2", []string{"memory.max", "memory.high"}
		if hasMemory(controllers) {
			kind, files = "cgroup", []string{"memory.limit_in_bytes", "memory.stat"}
		} else if controllers != "" {
			continue
		}
		for _, dir := range cgroupDirs(string(mounts), kind, groupPath) {
			for _, file := range files {
				text, _ := fs.ReadFile(root, path.Join(".", dir, file)) // the top group has no limit
				if n, err := limitIn(file, string(text)); err == nil && (limit == 0 || n < limit) {
					limit = n
				}
			}
		}
	}
	return limit
}

// limitIn reads the limit in a group's file. In version 1, memory.stat also knows the groups that a container cannot see.
func limitIn(file, text string) (uint64, error) {
	if file == "memory.stat" {
		_, text, _ = strings.Cut(text, "hierarchical_memory_limit ")
		text, _, _ = strings.Cut(text, "\n")
	}
	return strconv.ParseUint(strings.TrimSpace(text), 10, 64)
}

// cgroupDirs lists the directories of a group and of those above it, as far as they are mounted. A container
// often sees only its own group, mounted as the top.
func cgroupDirs(mountinfo, kind, group string) (dirs []string) {
	for line := range strings.Lines(mountinfo) {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}
		fsType, options := system[0], system[2]
		// Version 1 mounts a hierarchy for each controller, and only that of the memory has the limit.
		if fsType != kind || kind == "cgroup" && !hasMemory(options) {
			continue
		}
		top := strings.TrimSuffix(mount[3], "/") // the highest group that this mount shows
		mountPoint := mount[4]
		below, inside := strings.CutPrefix(group+"/", top+"/")
		if !inside {
			below = ""
		}
		for dir := path.Clean("/" + below); dir != "/"; dir = path.Dir(dir) {
			dirs = append(dirs, mountPoint+dir)
		}
		dirs = append(dirs, mountPoint)
	}
	return dirs
}

func hasMemory(controllers string) bool {
	return slices.Contains(strings.Split(controllers, ","), "memory")
}

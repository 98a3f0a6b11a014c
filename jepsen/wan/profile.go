package wan

import (
	"fmt"
	"strings"
	"time"
)

// Megabit is one Mbit/s as a Shape's Rate.
const Megabit = 125_000

// Shape describes one direction of a link. The zero value passes every packet at once.
type Shape struct {
	Delay  time.Duration
	Jitter time.Duration // each packet takes up to this much longer, but overtakes no other
	Loss   float64       // the share of packets that are dropped
	Rate   int           // bytes a second, with headers; 0 is no limit
}

// Links gives the shape of the link from one host to another. Hosts count from 0.
type Links func(from, to int) Shape

// Uniform gives all links the same shape.
func Uniform(s Shape) Links { return func(int, int) Shape { return s } }

// Profile is a named set of links.
type Profile struct {
	Name  string `json:"name"`
	What  string `json:"what"`
	Links Links  `json:"-"`
}

// Profiles lists all profiles.
func Profiles() []Profile {
	return []Profile{
		{"regions", "80 ms between the first two nodes, 280 ms between all others, and 1 % loss", Regions},
		{"far", "400 ms and 2 % loss", Uniform(Shape{Delay: 200 * time.Millisecond, Jitter: 5 * time.Millisecond, Loss: 0.02})},
		{"thin", "30 ms and 2 Mbit/s", Uniform(Shape{Delay: 15 * time.Millisecond, Rate: 2 * Megabit})},
	}
}

// Regions puts the first two hosts on one continent, and each further host on another.
func Regions(from, to int) Shape {
	s := Shape{Delay: 140 * time.Millisecond, Jitter: 2 * time.Millisecond, Loss: 0.01}
	if max(from, to) < 2 {
		s.Delay = 40 * time.Millisecond
	}
	return s
}

// ByName returns the links of a profile, or nil for the empty name.
func ByName(name string) (Links, error) {
	if name == "" {
		return nil, nil
	}
	var known []string
	for _, p := range Profiles() {
		if p.Name == name {
			return p.Links, nil
		}
		known = append(known, p.Name)
	}
	return nil, fmt.Errorf("no network is called %q: choose one of %s", name, strings.Join(known, ", "))
}

package jsonmatch

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// The kinds of values, in the order in which they sort. Booleans count as numbers.
const (
	kindNull = iota
	kindNumber
	kindString
	kindArray
	kindObject
)

// exactBelow bounds the whole numbers that a float64 tells apart.
const exactBelow = 1 << 53

// Decode reads a valid document, and keeps all digits of its numbers.
func Decode(document []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	_ = decoder.Decode(&value)
	return value
}

// At returns the member with this name, or else what the dotted path leads to, or nil. Index -1 is the end of an array.
func At(value any, path string) (found any) {
	name, rest, dotted := strings.Cut(path, ".")
	switch v := value.(type) {
	case map[string]any:
		if literal, ok := v[path]; ok {
			return literal
		}
		found = v[name]
	case []any:
		if i, err := strconv.Atoi(name); err == nil && -len(v) <= i && i < len(v) {
			found = v[(i+len(v))%len(v)]
		}
	}
	if dotted && found != nil {
		return At(found, rest)
	}
	return found
}

// Compile returns a test of whether a value matches all conditions.
func Compile(conditions []string) (func(any) bool, error) {
	var all []any
	for _, text := range conditions {
		if !json.Valid([]byte(text)) {
			return nil, fmt.Errorf("the condition %q is not JSON", text)
		}
		all = append(all, Decode([]byte(text)))
	}
	return func(value any) bool {
		return !slices.ContainsFunc(all, func(wanted any) bool { return !matches(value, wanted) })
	}, check(all)
}

// check refuses a condition that has an unknown operator, or an ordering operator without a number.
func check(wanted any) (err error) {
	elements, _ := wanted.([]any) // the conditions within this one; an object's members are added below
	members, _ := wanted.(map[string]any)
	for name, operand := range members {
		isOrdering := slices.Contains([]string{"$gt", "$gte", "$lt", "$lte"}, name) && !math.IsNaN(number(operand))
		if !strings.HasPrefix(name, "$") {
			elements = append(elements, operand)
		} else if name != "$eq" && name != "$ne" && !isOrdering {
			return fmt.Errorf("%q is neither $eq or $ne, nor $gt, $gte, $lt or $lte with a number", name)
		}
	}
	for _, element := range elements {
		err = cmp.Or(err, check(element))
	}
	return err
}

func matches(value, wanted any) bool {
	switch w := wanted.(type) {
	case []any:
		v, ok := value.([]any)
		return ok && slices.EqualFunc(v, w, matches)
	case map[string]any:
		_, isObject := value.(map[string]any)
		for name, operand := range w {
			if !holds(value, isObject, name, operand) {
				return false
			}
		}
		// The empty condition {} matches only objects. Operators such as $gt can also match other values.
		return isObject || len(w) > 0
	}
	return Compare(value, wanted) == 0
}

// holds tests one member of a condition. Its name is an operator, or else the path of a member of value.
func holds(value any, isObject bool, name string, operand any) bool {
	switch name {
	case "$eq", "$ne":
		return (Compare(value, operand) == 0) == (name == "$eq")
	case "$gt", "$gte", "$lt", "$lte":
		a, b := number(value), number(operand)
		if a == b {
			return name == "$gte" || name == "$lte"
		}
		if strings.HasPrefix(name, "$gt") {
			return a > b
		}
		return a < b
	}
	return isObject && matches(At(value, name), operand)
}

// number also reads booleans and digits in a string. Anything else is NaN, which no bound admits.
func number(value any) float64 {
	if b, ok := value.(bool); ok {
		if b {
			return 1
		}
		return 0
	}
	if n, err := strconv.ParseFloat(strings.TrimSpace(fmt.Sprint(value)), 64); err == nil {
		return n
	}
	return math.NaN()
}

// Compare orders all values: null, booleans and numbers, strings, arrays, objects.
func Compare(a, b any) int {
	kindA, textA, partsA := sortKey(a)
	kindB, textB, partsB := sortKey(b)
	bothNumbers := kindA == kindNumber && kindB == kindNumber
	// Numbers are compared as floats. But two large numbers may have rounded to the same float, and then their digits decide below.
	if bothNumbers && (number(a) != number(b) || math.Abs(number(a)) < exactBelow) {
		return cmp.Compare(number(a), number(b))
	}
	return cmp.Or(kindA-kindB, strings.Compare(textA, textB), slices.CompareFunc(partsA, partsB, Compare))
}

func sortKey(value any) (kind int, text string, parts []any) {
	switch v := value.(type) {
	case bool, json.Number:
		return kindNumber, fmt.Sprint(v), nil
	case string:
		return kindString, v, nil
	case []any:
		return kindArray, "", v
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, name, v[name])
		}
		return kindObject, "", parts
	}
	return kindNull, "", nil
}

package servicetag

import (
	"fmt"
	"slices"
	"strings"
)

// This file has the labels of instances, and the selectors NAME and LABEL.NAME with which callers
// choose among them.

const (
	// labelsPrefix, the name of a service, a dot and the address of an instance are the key of the
	// tag with its labels. It sorts before the tags of instances.
	labelsPrefix = "selkie.has-labels."
	// LeaseLabelsSuffix follows that key in the key of the tag with the labels that belong to a
	// lease. Releases that do not know the tag take it for the labels of no instance.
	LeaseLabelsSuffix = ".of-lease"
	// MaxLabels is how many labels an instance may have.
	MaxLabels = 8
)

// CheckLabels returns an error unless an instance of a service may have some labels, which are
// separated by commas.
func CheckLabels(service, labels string) error {
	switch {
	case labels == "":
		return nil
	case service == "member" || service == "addr":
		return fmt.Errorf("a service called %s cannot have labels, because LABEL.%[1]s has another meaning in DNS", service)
	case strings.Count(labels, ",") >= MaxLabels:
		return fmt.Errorf("an instance may have at most %d labels", MaxLabels)
	}
	for label := range strings.SplitSeq(labels, ",") {
		if !isName(label) {
			return fmt.Errorf("%.80q is not a valid label: use 1 to %d lower-case letters, digits and inner hyphens", label, MaxName)
		}
	}
	return nil
}

// ParseLabels returns the labels in a tag, or the empty string if it has none that are valid.
func ParseLabels(key, value string) string {
	if name, _ := NameOf(key); !strings.HasPrefix(key, labelsPrefix) || CheckLabels(name, value) != nil {
		return ""
	}
	return value
}

// LabelsKey returns the key of the tag with the labels of an instance, given the value of the
// instance's own tag.
func LabelsKey(service, value string) string {
	addr, _, _ := strings.Cut(value, " ")
	return labelsPrefix + service + "." + addr
}

// LeaseLabelsKey is like [LabelsKey], for the labels that belong to a lease.
func LeaseLabelsKey(service, value string) string {
	return LabelsKey(service, value) + LeaseLabelsSuffix
}

// SplitLabelled reads the name of an instance with its labels, such as blue.v2.web.
func SplitLabelled(text string) (service, labels string, err error) {
	service = ServiceOf(text)
	if err := CheckName(service); err != nil || service == text {
		return service, "", err
	}
	labels = strings.TrimSuffix(text, "."+service)
	if labels == "" || strings.Contains(labels, ",") {
		return "", "", fmt.Errorf("%.80q is not NAME or LABEL.NAME: put a dot after each label", text)
	}
	labels = strings.ReplaceAll(labels, ".", ",")
	return service, labels, CheckLabels(service, labels)
}

// ServiceOf returns the name of the service in a selector.
func ServiceOf(selector string) string { return selector[strings.LastIndexByte(selector, '.')+1:] }

// CheckSelector returns an error unless a text is NAME or LABEL.NAME.
func CheckSelector(selector string) error {
	_, labels, err := SplitLabelled(selector)
	if err == nil && strings.Contains(labels, ",") {
		return fmt.Errorf("%.80q has several labels, and only one can be selected", selector)
	}
	return err
}

// Selectors appends those under which an instance is found to a list. The zone of its member counts
// as a label if it is a valid one.
func Selectors(list []string, service, labels, zone string) []string {
	list = append(list, service)
	for label := range strings.SplitSeq(labels, ",") {
		if label != "" && !slices.Contains(list, label+"."+service) {
			list = append(list, label+"."+service)
		}
	}
	if isName(zone) && !slices.Contains(list, zone+"."+service) {
		list = append(list, zone+"."+service)
	}
	return list
}

package main

import (
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

type object = map[string]any

// writeSBOM lists the modules of a binary and the packages in a Debian root as CycloneDX.
func writeSBOM(path, version, binary, debian string) error {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return err
	}
	components := []object{module(info.Main.Path, "v"+strings.TrimSuffix(version, "-rocketmq")), module("stdlib", strings.TrimPrefix(info.GoVersion, "go"))}
	for _, m := range info.Deps {
		components = append(components, module(m.Path, m.Version))
	}
	dir := filepath.Join(debian, "var/lib/dpkg/status.d")
	packages, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, p := range packages {
		control, err := os.ReadFile(filepath.Join(dir, p.Name()))
		if err != nil {
			return err
		}
		components = append(components, debianPackage(string(control)))
	}
	text, err := json.MarshalIndent(object{
		"bomFormat": "CycloneDX", "specVersion": "1.6", "version": 1, "components": components,
		"metadata": object{"component": object{"type": "container", "name": repository, "version": version}},
	}, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}

func module(name, version string) object {
	return object{"type": "library", "name": name, "version": version, "purl": "pkg:golang/" + name + "@" + url.QueryEscape(version)}
}

func debianPackage(control string) object {
	fields := make(map[string]string)
	for line := range strings.Lines(control) {
		name, value, _ := strings.Cut(line, ":")
		fields[name] = strings.TrimSpace(value)
	}
	name, version := fields["Package"], fields["Version"]
	purl := fmt.Sprintf("pkg:deb/debian/%s@%s?arch=%s&distro=debian-12", name, url.QueryEscape(version), fields["Architecture"])
	if source, _, _ := strings.Cut(fields["Source"], " "); source != "" {
		purl += "&upstream=" + source // scanners know vulnerabilities by source package
	}
	return object{
		"type": "library", "name": name, "version": version, "purl": purl,
		"licenses": []object{{"license": object{"name": "see /usr/share/doc/" + name + "/copyright"}}},
	}
}

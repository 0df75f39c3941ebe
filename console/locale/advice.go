package locale

import (
	"cmp"
	"html"
	"html/template"
	"regexp"
	"slices"
	"strings"
)

var (
	// In a translation, the Chinese text around a command delimits it. English has no such boundary.
	translatedCommand = regexp.MustCompile(`(wheelmq|mqadmin)( [-\w%=.\[\]]+)+`)
	argumentIndex     = regexp.MustCompile(`\[\d+\]`)
	// quotedPhrase finds a user's text that is more than a word, and so could pass for one of the server's clauses.
	quotedPhrase = regexp.MustCompile(`"|[ =]\$?'([^' ]|'\\'')* `)
)

// Advice is Server for the fix of a finding, as HTML. The commands of the sentences that it knows are set as code.
func (l Locale) Advice(text string) template.HTML {
	if !translatedCommand.MatchString(text) || quotedPhrase.MatchString(text) {
		return template.HTML(html.EscapeString(l.Server(text)))
	}
	r := l.newReader()
	r.html = true
	return template.HTML(r.read(text).text)
}

func (r *reader) escape(text string) string {
	if r.html {
		return html.EscapeString(text)
	}
	return text
}

// format returns the format that puts the parts of a pattern together again.
func (r *reader) format(p *pattern) string {
	if !r.html {
		return p.translation
	}
	format, commands := p.translation, translatedCommand.FindAllString(p.translation, -1)
	if r.Language != Chinese {
		format = strings.NewReplacer("%", "%%", "\n", "%s").Replace(strings.Join(p.literals, "\n"))
	}
	slices.SortFunc(commands, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may begin with another
	var pairs []string
	for _, command := range commands {
		if r.Language != Chinese {
			command = argumentIndex.ReplaceAllString(command, "")
		}
		pairs = append(pairs, command, "<code>"+command+"</code>")
	}
	return strings.NewReplacer(pairs...).Replace(html.EscapeString(format))
}

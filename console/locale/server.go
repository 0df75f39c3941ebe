package locale

import (
	_ "embed"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
)

// The server's sentences reach the console finished, often from another broker, and are the same that commands print.
// So they are recognized by patterns. A line of zh_server.txt is "pattern => translation". In a pattern,
//
//	%d is a number, %s a word and %q a quoted text, which all stay as they are;
//	%v is any text, which is translated in turn;
//	{one|many} is either form.
//
// The translation takes these parts as %s in their order, or as %[2]s. It repeats a command unchanged, and no ASCII word may
// follow directly, because that is how Advice knows where the command ends.
//
//go:embed zh_server.txt
var serverLines string

//go:embed zh_keys.txt
var keyLines string

var keyDescriptions = sync.OnceValue(func() map[string]string { return readTexts(keyLines) })

// KeyDescription translates the description of a configuration key.
func (l Locale) KeyDescription(text string) string {
	if translation := keyDescriptions()[text]; l.Language == Chinese && translation != "" {
		return translation
	}
	return text
}

// A pattern is literals with a verb between each two.
type pattern struct {
	literals    []string
	verbs       []byte
	letters     int // in the literals
	translation string
}

var (
	verb  = regexp.MustCompile(`%[dsqv]`)
	forms = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)
)

var patterns = sync.OnceValue(func() (list []pattern) {
	for line := range strings.Lines(serverLines) {
		english, translation, ok := strings.Cut(strings.TrimRight(line, "\r\n"), " => ")
		if !ok {
			continue // a heading
		}
		for _, form := range expand(english) {
			p := pattern{literals: verb.Split(form, -1), translation: translation}
			for _, v := range verb.FindAllString(form, -1) {
				p.verbs = append(p.verbs, v[1])
			}
			p.letters = countLetters(strings.Join(p.literals, ""))
			list = append(list, p)
		}
	}
	return list
})

// expand returns a text in each combination of its forms.
func expand(text string) []string {
	at := forms.FindStringSubmatchIndex(text)
	if at == nil {
		return []string{text}
	}
	before, after := text[:at[0]], text[at[1]:]
	return append(expand(before+text[at[2]:at[3]]+after), expand(before+text[at[4]:at[5]]+after)...)
}

func countLetters(text string) (n int) {
	for _, c := range text {
		if unicode.IsLetter(c) {
			n++
		}
	}
	return n
}

// Server translates a text of the server, such as a health reason. What no pattern knows stays as it is.
func (l Locale) Server(text string) string {
	if l.Language != Chinese {
		return text
	}
	return l.newReader().read(text).text
}

var instants = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z`)

// Event is Server for what has happened to a message. It shows the times in the visitor's zone in English too.
func (l Locale) Event(text string) string {
	if l.Language == Chinese {
		return l.Server(text)
	}
	return "It " + instants.ReplaceAllStringFunc(text, func(at string) string { return l.newReader().readTime(at).text })
}

// A reading is a translation, and the number of letters that it has replaced.
type reading struct {
	text    string
	letters int
}

// A reader finds the reading that replaces the most letters.
type reader struct {
	Locale
	known map[string]reading
	steps int  // that are left: a text may hold what users wrote, with any number of separators
	html  bool // the readings are escaped, and have their commands as code
}

func (l Locale) newReader() *reader {
	const steps = 50_000
	return &reader{Locale: l, known: make(map[string]reading), steps: steps}
}

func (r *reader) read(text string) reading {
	if known, ok := r.known[text]; ok {
		return known
	}
	r.steps -= 20 + len(text)/8 // trying all patterns costs about that many steps of a match
	best := r.readTime(text)
	if r.Language != Chinese {
		best.text = text
	}
	best.text = r.escape(best.text)
	for i := range patterns() {
		p := &patterns()[i]
		if !p.mayMatch(text) {
			continue
		}
		if parts, letters, ok := r.match(p, 0, text[len(p.literals[0]):]); ok && p.letters+letters > best.letters {
			best = reading{fmt.Sprintf(r.format(p), parts...), p.letters + letters}
		}
	}
	r.known[text] = best
	return best
}

// readTime translates an instant or a duration, and leaves any other text.
func (r *reader) readTime(text string) reading {
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return reading{at.In(r.Zone).Format(time.DateTime + ".999"), countLetters(text)}
	}
	if d, err := time.ParseDuration(text); err == nil && countLetters(text) > 0 { // a zero without a unit is a number
		return reading{r.Duration(d.Milliseconds()), countLetters(text)}
	}
	return reading{text: text}
}

// isConjunction reports whether a pattern is one short word, which is to stay in a sentence that is unknown.
func (p *pattern) isConjunction() bool { return p.letters > 0 && p.letters <= 3 && len(p.verbs) > 0 }

func (p *pattern) mayMatch(text string) bool {
	if !strings.HasPrefix(text, p.literals[0]) || !strings.HasSuffix(text, p.literals[len(p.verbs)]) {
		return false
	}
	for _, literal := range p.literals {
		if !strings.Contains(text, literal) {
			return false
		}
	}
	return true
}

// match fits the rest of a text to a pattern from its verb i on.
func (r *reader) match(p *pattern, i int, rest string) (parts []any, letters int, ok bool) {
	if i == len(p.verbs) {
		return nil, 0, rest == ""
	}
	next := p.literals[i+1]
	end := 0
	if i+1 == len(p.verbs) {
		end = max(0, len(rest)-len(next))
	}
	for ; end <= len(rest) && r.steps > 0; end++ {
		skip := strings.Index(rest[end:], next)
		if skip < 0 {
			break
		}
		end += skip
		r.steps--
		if !fits(p.verbs[i], rest[:end]) {
			continue
		}
		later, laterLetters, found := r.match(p, i+1, rest[end+len(next):])
		if !found {
			continue
		}
		part := reading{text: r.escape(rest[:end])}
		if p.verbs[i] == 'v' {
			part = r.read(rest[:end])
		}
		if p.isConjunction() && part.letters == 0 && countLetters(rest[:end]) > 0 {
			continue
		}
		if !ok || part.letters+laterLetters > letters {
			parts = append([]any{part.text}, later...)
			letters, ok = part.letters+laterLetters, true
		}
	}
	return parts, letters, ok
}

func fits(verb byte, text string) bool {
	switch verb {
	case 'd':
		return text != "" && strings.Trim(text, "-0123456789.") == ""
	case 's':
		return text != "" && !strings.Contains(text, " ")
	case 'q':
		_, err := strconv.Unquote(text)
		return err == nil
	}
	return true
}

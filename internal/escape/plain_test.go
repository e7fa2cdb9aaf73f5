package escape

import "testing"

func TestOrdinaryTextIsShownAsItIs(t *testing.T) {
	for _, s := range []string{
		"東京\u3000本社",
		"10\u00a0kg",
		"10\u202f000",
		"می\u200cخواهم",
		"PDF\u200cها",
		"👩\u200d💻",
		"❤\ufe0f\u200d🔥",
		"ไทย\u200bไทย",
		"\U0001fae9",
		"🏴\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
	} {
		if got := Plain(s); got != s {
			t.Errorf("%+q is shown as %+q", s, got)
		}
		if got := Name(s); got != "'"+s+"'" {
			t.Errorf("%+q is named %+q", s, got)
		}
	}
}

func TestHiddenCharactersStayEscaped(t *testing.T) {
	for s, want := range map[string]string{
		"a\u202eb":             `a\u202eb`,
		"א\u2067ב\u200f":       `א\u2067ב\u200f`,
		"a\x1b\n\u009b\u2028":  `a\x1b\n\u009b\u2028`,
		"web\u200d-1":          `web\u200d-1`,
		"web\u200b1":           `web\u200b1`,
		"\u200c":               `\u200c`,
		"a\u3164b":             `a\u3164b`,
		"a\U000e0067":          `a\U000e0067`,
		"🏴\U000e0067":          `🏴\U000e0067`,
		"\xff\u00a0\x00\u3000": `\xff` + "\u00a0" + `\x00` + "\u3000",
	} {
		if got := Visible(s); got != want {
			t.Errorf("%+q is shown as %+q, want %+q", s, got, want)
		}
		if got := Name(s); got != Short(s) {
			t.Errorf("%+q is named %+q", s, got)
		}
	}
}

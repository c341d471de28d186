package wordfilter

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// wordCases lists entries, texts that contain them, and texts that do not, separated by |.
var wordCases = []struct{ name, entries, found, clean string }{
	{"Thai vowels", "กู", "กูไม่ไป|รักกูไหม|กูู|ก\u200bู", "ไปกินข้าวกัน|กู้เงิน|ก็ได้"},
	{"Thai tones", "ขี้|สัด", "ขี้เกียจ|ข\u0e49\u0e35|ไอ้สัด|ไอ้สัดดด", "ขอบคุณครับ|ขี่ม้า|สวัสดี|สดใส"},
	{"Thai syllables", "หี|ห่า|มึง|ควย|น้ำแตก", "ไอ้ห่า|ห่าอะไร|มึงงี่เง่า|ค ว ย|น\u0e4d\u0e49าแตก|ควววย", "หีบ|ห่าง|ห่างไกล|เห่า|ห่านในน้ำ"},
	{"Lao", "ຂີ້|ຫີ", "ກິນຂີ້", "ຂອບໃຈ|ຂີ່ລົດ|ຫີນ"},
	{"Khmer", "ចុយ|ដ", "ចុយម៉ែ", "ចាយលុយ|ក្ដៅ"},
	{"Burmese", "လီး|ခွေး|စော", "လီးပဲ|ခွေးမ", "လေး|လူ|ခွဲ|စောင်|စောင့်"},
	{"Hindi", "कमीना|चूत*", "तू कमीना है|कमीना।|क मी ना|कमी\u200dना|चूतिया", "यह कमान है|कमीनापन|कामना|चित्र"},
	{"nukta", "ज़लील", "\u095bलील|ज\u093cलील", "जलील"},
	{"Bengali", "বাল|চোদা", "বাল!|চ\u09c7\u09beদা", "বল|বিল|বালি|চাঁদা"},
	{"Tamil", "கூதி", "போடா கூதி", "கதை|கத்தி|கூத்து"},
	{"Sinhala", "පක", "පක", "පිකා|පැකට්"},
	{"voicing", "ばか|ブス", "きみはばかだ|ばかか|は゛か|ﾌﾞｽ|このブスめ|ブスー", "はかせです|ぱかぱか|フス|プス"},
	{"katakana words", "エロ|ちんち", "エロい|エロ本", "イエロー|ピエロ|ちんちょう"},
	{"Chinese", "坏蛋|傻b|420", "坏坏蛋|你傻B啊|坏 蛋 呀|420块", "坏了|傻bus|4200块"},
	{"Korean", "씨발|*좆*", "아 씨발|개좆같다", "씨방|조지|좋다"},
	{"mixed scripts", "darn", "你是darn吗|darnだよ|ไอ้darnนี่|darn이야|你@darn好", "darned的"},
	{"Vietnamese entries", "đĩ|lồn|cặc|đụ má|hòa", "con đĩ|ĐĨ|lồnnnn|l.ồ.n|đ\u0336ĩ\u0336|đụ má|hoà", "tôi đi học|lon bia|lớn|lộn|các bạn|đủ mà|hoa"},
	{"Vietnamese texts", "cu|cum|dam", "cu|çum|däm", "xe cũ|củ cải|cảm cúm|dám làm"},
	{"Spanish", "ano|coño|cabrón", "ano|COÑO|cabron|cábron", "feliz año|un cono"},
	{"Turkish", "sik|göt|amcık|shit", "SİK|GÖT|AMCIK|amcik|shıt", "sık sık|şık|I got it"},
	{"decoration", "darn|ass|blöd", "dárn|därn|darñ|d\u0336a\u0336r\u0336n\u0336|da\u0e49rn|ḍạṛṇ|áss|blod|da\u3164rn", "dam|darning"},
	{"Cyrillic", "мой|ёж|хрен", "мой|ёж|хре\u0301н", "мои"},
	{"optional vowels", "كلب|זונה|μαλάκας", "كَلْب|كـــلب|کلب|זוֹנָה|ΜΑΛΑΚΑΣ", "كلبة"},
	{"emoji", "🖕|🇺🇸|🌈|❤️|1️⃣", "🖕|a🖕🏿b|🖕🖕|👍🖕|🇺🇸|❤|1\u20e3", "👍|🇦🇺🇸🇪|🏳️‍🌈|1"},
	{"symbols", "c++|s&m|sh!t|f***|13.|:)", "I like C++.|S＆M|sh!t|f*** you|13. x|hi :)", "plan C|c+|abc++|sizes S, M, L|sh t|fine|f*|13|13.5"},
	{"separators", "g-spot|z'n hondjes", "g spot|G–spot|z’n hondjes", "gspots"},
	{"numbers", "420", "420|at 420.|1, 420", "1,420|3.420|420.5"},
	{"wildcards", "*gate|heck*", "flaggate|heckk", "gates|check"},
	{"exceptions", "ばか|!ばかり|hora|!höra|*ass*|!class*", "ばかりのばか|hora|hóra|classy ass", "食べてばかり|att höra|Classic"},
}

func TestWords(t *testing.T) {
	for _, c := range wordCases {
		entries := strings.Split(c.entries, "|")
		if err := Check(entries, nil); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		f := New(entries, nil)
		for want, texts := range map[bool]string{true: c.found, false: c.clean} {
			for text := range strings.SplitSeq(texts, "|") {
				for _, form := range []string{text, norm.NFC.String(text), norm.NFD.String(text)} {
					if _, found := f.Mask(form); found != want {
						t.Errorf("%s: found in %s (%+q) = %v, want %v", c.name, text, form, found, want)
						break
					}
				}
			}
		}
	}
}

func TestMaskCoversWholeLettersAndNoMore(t *testing.T) {
	f := New([]string{"กู", "มึง", "ばか", "कमीन*", "darn", "🖕"}, nil)
	for text, want := range map[string]string{
		"รักกูไหม":    "รัก**ไหม",
		"มึงงี่เง่า":  "***งี่เง่า",
		"ばかか":         "**か",
		"कमीना है":    "***** है",
		"darn\u0301!": "*****!",
		"a🖕🏿b":        "a**b",
	} {
		if got, _ := f.Mask(text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// An accepted entry matches itself, and masking keeps the number of characters.
func FuzzWords(f *testing.F) {
	for _, c := range wordCases {
		for entry := range strings.SplitSeq(c.entries, "|") {
			f.Add(entry, c.found+c.clean)
		}
	}
	f.Fuzz(func(t *testing.T, entry, text string) {
		filter := New([]string{entry}, []string{AnyLink, entry})
		if masked, _ := filter.Mask(text); utf8.RuneCountInString(masked) != utf8.RuneCountInString(text) {
			t.Errorf("%q becomes %q", text, masked)
		}
		_, bare := parseEntry(entry)
		if _, found := filter.Mask(bare); !found && Check([]string{entry}, nil) == nil {
			t.Errorf("%q is accepted but does not match itself", entry)
		}
	})
}

func randomWords(n int) []string {
	rng, words := rand.New(rand.NewPCG(1, 2)), make([]string, n)
	for i := range words {
		word := make([]byte, 6+rng.IntN(6))
		for k := range word {
			word[k] = byte('a' + rng.IntN(26))
		}
		words[i] = string(word)
	}
	return words
}

func TestLargeList(t *testing.T) {
	words := randomWords(20_000)
	f := New(words, nil)
	for _, word := range words {
		if got, _ := f.Mask("a " + word + "!"); got != "a "+strings.Repeat("*", len(word))+"!" {
			t.Fatalf("%s becomes %s", word, got)
		}
	}
}

func BenchmarkCheck(b *testing.B) {
	words := randomWords(80_000)
	for b.Loop() {
		if err := Check(words, nil); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkListSize(b *testing.B) {
	text := strings.Repeat("the quick brown fox jumps over the lazy dog ", 3)
	for _, n := range []int{100, 10_000, 100_000} {
		f := New(randomWords(n), nil)
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.SetBytes(int64(len(text)))
			for b.Loop() {
				f.Mask(text)
			}
		})
	}
}

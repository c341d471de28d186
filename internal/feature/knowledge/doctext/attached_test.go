package doctext

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/text/encoding/htmlindex"
)

func TestLegacyEncodings(t *testing.T) {
	for charset, texts := range map[string][]string{
		"windows-1252": {"lantern, grün;49 €", "café", "it’s £5", "São João", "Größe", "20 °C", "ÉTÉ à Noël", "it’s, I’m, we’re, don’t, he’d—so", "José;Müller;Søren;Muñoz;François;Hélène;Åsa"},
		"windows-1250": {"Łódź;część zamówień", "příliš těžké"},
		"windows-1251": {"фонарь;Цена"},
		"windows-1253": {"Καλημέρα σας, τιμή προϊόντος"},
		"windows-1254": {"ışık;değişiklik yapıldı"},
		"windows-1255": {"שלום, מה המחיר של המנורה"},
		"windows-1256": {"سعر المصباح"},
		"gbk":          {"商品,价格\n灯笼,49", "姓名,张三", "什么是细胞学"},
		"big5":         {"商品,價格\n燈籠,49"},
		"shift_jis":    {"商品,価格\nランタン,49"},
		"euc-kr":       {"상품,가격\n등불,수량"},
	} {
		for _, text := range texts {
			e, _ := htmlindex.Get(charset)
			want := "item;price\n" + text
			data, _ := e.NewEncoder().Bytes([]byte(want))
			if got, caveat, err := ExtractAttached("a.csv", data); got != want || !strings.Contains(caveat, "guessed") {
				t.Errorf("%q in %s gives %q, %q, %v", text, charset, got, caveat, err)
			}
		}
	}
}

func TestExtractAttached(t *testing.T) {
	const mail = "Received: x\r\nSubject: =?gb2312?B?zcu/7g==?=\r\nContent-Type: multipart/mixed; boundary=a\r\n\r\n" +
		"--a\r\nContent-Type: multipart/alternative; boundary=b\r\n\r\n--b\r\nContent-Transfer-Encoding: base64\r\n\r\naGk=\r\n" +
		"--b\r\nContent-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n<p>gr=FC=\r\nn\r\n--b--\r\n" +
		"--a\r\nContent-Type: application/pdf; name=bill.pdf\r\n\r\nx\r\n--a--\r\n"
	for _, c := range []struct{ name, data, want string }{
		{"a.log", "grün \xff end", "grün \uFFFD end"},
		{"a.log", "one stray\x00 byte", "one stray byte"},
		{"a.sql", "g\x00r\x00\xfc\x00n\x00", "grün"},
		{"a.txt", "\xff\xfe\x00\x00a\x00\x00\x00", "a"},
		{"a.html", "<p>caf\xe9", "café"},
		{"a.eml", mail, "Subject: 退款\n\ngrün\n\n(The mail's attachment \"bill.pdf\" is not shown.)"},
		{"a.eml", "Subject: a\r\rb", "Subject: a\n\nb"},
		{"a.eml", "no mail", "no mail"},
		{"a.txt", "\x89PNG\r\n\x1a\n\x00\x00\x00\rIHDR\x00\x00\x01", ""},
	} {
		if got, _, err := ExtractAttached(c.name, []byte(c.data)); got != c.want || IsText([]byte(c.data)) != (c.want != "") {
			t.Errorf("%q gives %q, %v", c.data, got, err)
		}
	}
	if IsPlain("a", []byte("<\x00h\x00t\x00m\x00l\x00>\x00")) {
		t.Error("a page in UTF-16 counts as plain text")
	}
}

func TestFilledForm(t *testing.T) {
	data, err := os.ReadFile("testdata/reportlab-form.pdf")
	if err != nil {
		t.Fatal(err)
	}
	entries := strings.Join([]string{
		`Form field "f1" near "Reason:": grün, 49 €`,
		`Form field "City" near "Town:": 北京`,
		`Form field "c1" near "Refund": checked`,
		`Form field "c2" near "Repair": not checked`,
		`Form field "by" near "Post": not checked`,
		`Form field "by" near "Courier": checked (courier)`,
		`Form field "size" near "Size:": Large`,
		`Added text near "Date:": 3 May`,
	}, paragraph)
	if got, err := Extract("a", data); !strings.HasSuffix(got, entries) || strings.Contains(got, "secret") {
		t.Errorf("got %s, %v", got, err)
	}
	if got, _, err := ExtractAttached("a", data); !strings.HasSuffix(got, entries+"\n\nComment: Please hurry") {
		t.Errorf("as an attachment: got %s, %v", got, err)
	}
}

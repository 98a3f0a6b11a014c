package invite_test

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"raftboard/transport/invite"
)

func sample(kind invite.Kind) invite.Invitation {
	return invite.Invitation{Kind: kind, Cluster: "the apollo team", Endpoints: []string{"10.0.0.1:8970", "[2001:db8::1]:8970"},
		Pin: sha256.Sum256([]byte("authority")), Token: "rbt_abcd1234_" + strings.Repeat("SECRETQ7", 6) + "ZZZZ"}
}

func TestAStringSurvivesBeingPasted(t *testing.T) {
	want := sample(invite.Login)
	text := want.Encode()
	for _, pasted := range []string{text, "\ufeff" + text + "\r\n", ` "` + text + `" `, "`" + text + "`", text[:70] + "\r\n  " + text[70:], text[:9] + "\u200b" + text[9:],
		"raftboard login " + text, "<" + text + ">", text + ".", "Run `raftboard login " + text + "`.\n"} {
		if got, err := invite.Parse(pasted, invite.Login); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", pasted, got, err)
		}
	}
}

func TestEveryCutAndEveryChangedCharacterIsNoticed(t *testing.T) {
	text := sample(invite.Join).Encode()
	for i := range len(text) {
		other := "A"
		if text[i] == 'A' {
			other = "B"
		}
		for _, damaged := range []string{text[:i], text[i+1:], text[:i] + other + text[i+1:], text[:i] + text[i+1:], text + other,
			"<" + text[:i] + ">", text[:i] + ".", text[:i] + "." + text[i+1:]} {
			_, err := invite.Parse(damaged, invite.Join)
			if err == nil || !strings.Contains(err.Error(), "raftboard invite --node") || strings.Contains(err.Error(), text[20:40]) {
				t.Fatalf("%q: %v", damaged, err)
			}
		}
	}
}

func TestTheWrongKindOfTextIsNamed(t *testing.T) {
	login := sample(invite.Login)
	for text, want := range map[string]string{
		login.Encode(): "this is a login string", login.Token: "this is a token", " \n": "is empty",
		"rbjoin_" + strings.TrimPrefix(login.Encode(), "rblogin_"): "altered", strings.Repeat("x", invite.MaxBytes+1): "more than",
	} {
		if _, err := invite.Parse(text, invite.Join); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: got %v, want %q", text, err, want)
		}
	}
}

func TestMessagesKeepNoSecret(t *testing.T) {
	in := sample(invite.Join)
	digest := strings.Repeat("0123456789abcdef", 8)
	for message, want := range map[string]string{
		fmt.Sprintf("unknown command %q", in.Encode()): `unknown command "rbjoin_…"`,
		"dial " + in.Encode()[12:] + ": no port":       "dial …: no port",
		"token " + in.Token:                            "token rbt_abcd1234_…",
		"key items/" + digest:                          "key items/" + digest,
		fmt.Sprintf("open %q: no such file", in.Encode()[:9]+" "+in.Encode()[9:80]+"\n"+in.Encode()[80:]): `open "rbjoin_…": no such file`,
		"from rbjoin_ on": "from rbjoin_ on",
	} {
		if got := invite.Redact(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if printed := fmt.Sprintf("%v %+v %s", in, &in, in); strings.Contains(printed, "SECRET") {
		t.Errorf("printing an invitation shows its token: %s", printed)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample(invite.Join).Encode())
	f.Add("raftboard serve --join <rbjoin_AQ>.")
	f.Fuzz(func(t *testing.T, text string) {
		in, err := invite.Parse(text, invite.Join)
		if err != nil {
			return
		}
		if again, err := invite.Parse(in.Encode(), invite.Join); err != nil || !reflect.DeepEqual(again, in) {
			t.Errorf("%q is read as %#v, and its own string as %#v, %v", text, in, again, err)
		}
	})
}

"""Profiles and login strings, against a cluster that `serve --init` has founded."""

import asyncio
import json
import shutil
import ssl
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from cluster import Cluster
from systems import IS_WINDOWS

import raftboard


class Founded(Cluster):
    def __init__(self, binary, folder):
        super().__init__(binary, folder, size=1)
        self.cacert = folder / "n0/tls/ca.crt"

    def founding_flags(self, node):
        return ["--init", "--cluster-name=apollo"]

    def operator(self, url=None, **options):
        tls = self.cacert.parent
        while not (tls.parent / "access.json").exists():
            assert self.nodes[0].poll() is None, (self.folder / "nodes.log").read_text()
            threading.Event().wait(0.02)
        return raftboard.connect(
            self.urls, cacert=self.cacert, cert=tls / "node.crt", key_file=tls / "node.key", timeout=60
        )

    def invite(self, principal, **more):
        with self.operator() as operator:
            return operator.request("POST", "/v1/invitations", {"principal": principal, **more})

    def revoke(self, invitation):
        with self.operator() as operator:
            operator.request("DELETE", f"/v1/tokens/{invitation['id']}")

    def log_in(self, principal, *flags):
        invitation = self.invite(principal)
        self.run("login", invitation["string"], *flags)
        return invitation


@pytest.fixture(scope="module")
def founded(binary, tmp_path_factory):
    """Beside the cluster's own authority, its folder has the unrelated ca.crt and n0.crt."""
    with Founded(binary, tmp_path_factory.mktemp("founded")) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.delenv("RAFTBOARD_PROFILE")
    monkeypatch.setenv("RAFTBOARD_CONFIG_DIR", str(tmp_path / "raftboard"))
    monkeypatch.setenv("RAFTBOARD_TIMEOUT", "1m")
    return tmp_path / "raftboard"


@pytest.fixture
def impostor(founded):
    """A server of another authority, which also offers the cluster's. `heard` has its requests' headers."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            server.heard.append(str(self.headers))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(server.bundle)

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(founded.folder / "n0.crt", founded.folder / "n0.key")
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.heard, server.url = [], f"https://127.0.0.1:{server.server_port}"
        server.cacert = founded.folder / "ca.crt"
        server.bundle = server.cacert.read_bytes() + founded.cacert.read_bytes()
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.shutdown()


def principal(board):
    return board.request("GET", "/v1/whoami")["principal"]


def who(*url, **options):
    with raftboard.connect(*url, **options) as board:
        return principal(board)


@pytest.mark.skipif(not IS_WINDOWS, reason="only Windows keeps readers out during a rename")
@pytest.mark.parametrize(
    "name", ["current", "profiles/apollo/profile.json", "profiles/apollo/ca.crt", "profiles/apollo/token"]
)
def test_a_profile_opens_while_another_process_replaces_one_of_its_files(founded, home, name):
    import _winapi

    founded.log_in("ann")
    right_to_delete, share_all = 0x10000, 7
    held = _winapi.CreateFile(str(home / name), right_to_delete, share_all, 0, _winapi.OPEN_EXISTING, 0, 0)
    threading.Timer(0.3, _winapi.CloseHandle, [held]).start()
    assert who() == "ann"


def test_a_login_is_all_that_a_program_needs(founded, home, monkeypatch, tmp_path):
    founded.log_in("ann")
    assert who() == "ann"
    assert asyncio.run(raftboard.connect_async().request("GET", "/v1/whoami"))["principal"] == "ann"
    with raftboard.connect() as board:
        board.post("claims/profile", 3)
        board.work("claims/profile", lambda lease: lease.input**2, until_empty=True, max_attempts=1)
        assert [item.result for item in board.results("claims/profile")] == [9]

    monkeypatch.delenv("RAFTBOARD_CONFIG_DIR")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(home.parent))
    assert who() == "ann"
    monkeypatch.delenv("XDG_CONFIG_HOME")
    monkeypatch.setenv("USERPROFILE" if IS_WINDOWS else "HOME", str(tmp_path / "ann"))
    shutil.move(home, tmp_path / "ann/.config/raftboard")
    assert who() == "ann"
    assert "apollo" in founded.run("profile", "list")


def test_arguments_win_over_variables_and_those_over_the_profile(founded, home, monkeypatch):
    founded.log_in("ann", "--profile=first")
    founded.log_in("bob", "--profile=second")
    assert (who(), who(profile="first")) == ("bob", "ann")
    assert who(token_file=home / "profiles/first/token") == "ann"
    assert who(founded.urls, cacert=founded.cacert) == "bob"
    assert who(cert=founded.cacert.with_name("node.crt"), key_file=founded.cacert.with_name("node.key")) != "bob"
    with pytest.raises(raftboard.Forbidden):
        who(token="")
    monkeypatch.setenv("RAFTBOARD_PROFILE", "first")
    assert (who(), who(profile="second")) == ("ann", "bob")
    monkeypatch.setenv("RAFTBOARD_TOKEN", (home / "profiles/second/token").read_text())
    assert who() == "bob"
    assert "http://127.0.0.1:8972" in repr(raftboard.connect(profile="none"))


def test_a_refusal_says_where_the_credential_came_from(founded, home, monkeypatch):
    first = founded.log_in("ann")
    old = (home / "profiles/apollo/token").read_text()
    founded.log_in("bob", "--profile=apollo")
    founded.revoke(first)
    monkeypatch.setenv("RAFTBOARD_TOKEN", old)
    with pytest.raises(raftboard.Forbidden, match="comes from RAFTBOARD_TOKEN, which wins over the profile 'apollo'"):
        who()
    with pytest.raises(raftboard.Forbidden, match="comes from the argument token: "):
        who(founded.urls, cacert=founded.cacert, token=old)


def test_a_profile_that_nobody_named_gives_way_to_another_cluster(founded, node, impostor, monkeypatch):
    founded.log_in("ann")
    assert who(node.urls, name="dev") == "dev"
    with pytest.raises(ValueError, match=r"does not use TLS.*'apollo'"):
        who(node.urls, profile="apollo")
    with pytest.raises(raftboard.NotDone, match="'apollo' was not used, because the URLs are on loopback"):
        who(impostor.url)
    with pytest.raises(raftboard.NotDone, match="'apollo' was not used, because you gave a credential and a server"):
        who(founded.urls, token="own", server_name="localhost")
    both = founded.folder / "both.crt"
    both.write_bytes(impostor.bundle)
    with pytest.raises(raftboard.Forbidden, match=r"no credential.*'apollo' was not used.*another authority"):
        who(founded.urls, cacert=both)
    monkeypatch.setenv("RAFTBOARD_ENDPOINTS", founded.grpc[0])
    assert who() == "ann"
    monkeypatch.setenv("RAFTBOARD_ENDPOINTS", node.grpc[0])
    with pytest.raises(ValueError, match="RAFTBOARD_URL"):
        who()


def test_the_token_of_a_profile_goes_to_no_server_of_another_authority(founded, home, impostor):
    founded.log_in("ann")
    change_profile(home, urls=[impostor.url])
    with pytest.raises(raftboard.NotDone, match=r"profile 'apollo'.*CERTIFICATE_VERIFY_FAILED"):
        who()
    with pytest.raises(ValueError, match="only to servers that its own authority"):
        who(profile="apollo", cacert=impostor.cacert)
    with pytest.raises(raftboard.NotDone):
        who(impostor.url, cacert=impostor.cacert, timeout=0.5)
    with pytest.raises(raftboard.NotDone):
        who(profile="apollo", cacert=impostor.cacert, token="own", timeout=0.5)
    assert "rbt_" not in "".join(impostor.heard)


def test_a_running_client_follows_a_new_login_only_to_the_same_cluster(founded, home, impostor):
    first = founded.log_in("ann")
    with raftboard.connect() as board:
        assert principal(board) == "ann"
        second = founded.log_in("bob", "--profile=apollo")
        founded.revoke(first)
        assert principal(board) == "bob"
        founded.log_in("cy", "--profile=apollo")
        shutil.copy(impostor.cacert, home / "profiles/apollo/ca.crt")
        founded.revoke(second)
        for _ in ("on the old connection", "on a new one"):
            with pytest.raises(raftboard.Forbidden, match=r"profile 'apollo'.*raftboard login"):
                principal(board)
            board.close()


def test_no_token_goes_to_another_cluster_under_the_same_authority(founded, home, monkeypatch):
    first = founded.log_in("ann")
    folder = home / "profiles/apollo"
    pin = "apollo@" + json.loads((folder / "profile.json").read_text())["cluster_id"]
    files = {"cacert": folder / "ca.crt", "token_file": folder / "token"}
    with raftboard.connect() as board, raftboard.connect(founded.urls, profile="none", **files) as child:
        founded.log_in("bob", "--profile=apollo")
        change_profile(home, cluster_id="another")
        founded.revoke(first)
        for client in (board, child):
            with pytest.raises(raftboard.Forbidden):
                principal(client)
    monkeypatch.setenv("RAFTBOARD_TOKEN_FILE", str(folder / "token"))
    monkeypatch.setenv("RAFTBOARD_PROFILE_PIN", pin)
    with pytest.raises(ValueError, match="no longer belongs"):
        who(founded.urls, profile="none", cacert=founded.cacert)


def test_variables_lead_to_no_other_cluster_in_silence(founded, home, impostor, monkeypatch, caplog):
    text = founded.log_in("ann")["string"]
    with monkeypatch.context() as worker:
        for name, value in {"URL": impostor.url, "CACERT": str(impostor.cacert), "TOKEN": "own"}.items():
            worker.setenv(f"RAFTBOARD_{name}", value)
        for named in ({"profile": "apollo"}, {"login": text}):
            with pytest.raises(ValueError, match="variables lead to another cluster"):
                raftboard.connect(**named)
    shutil.copytree(home / "profiles/apollo", home / "profiles/twin")
    change_profile(home, cluster_id="another")
    with monkeypatch.context() as worker:
        worker.setenv("RAFTBOARD_TOKEN_FILE", str(home / "profiles/apollo/token"))
        with pytest.raises(ValueError, match="variables lead to another cluster"):
            raftboard.connect(profile="twin")
    shutil.copy(impostor.cacert, home / "profiles/apollo/ca.crt")
    monkeypatch.setenv("RAFTBOARD_LOGIN", founded.invite("bob")["string"])
    assert who(founded.urls) == "bob"
    assert "RAFTBOARD_LOGIN wins over the current profile 'apollo'" in caplog.text


def change_profile(home, **changes):
    path = home / "profiles/apollo/profile.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | changes))


def test_errors_name_the_profile(founded, home, node):
    with pytest.raises(ValueError, match="there is no profile 'apollo'"):
        who(profile="apollo")
    with pytest.raises(ValueError, match="no profile's name"):
        who(profile="../apollo")
    founded.log_in("ann")
    change_profile(home, urls=[], later_field=1)
    with pytest.raises(ValueError, match="'apollo' knows no HTTP port"):
        who()
    assert who(founded.urls, profile="apollo") == "ann"
    for name in ("ca.crt", "token", "profile.json"):
        (home / "profiles/apollo" / name).write_text("")
        with pytest.raises(ValueError, match=r"'apollo' cannot be used.*raftboard login"):
            who()
    assert who(node.urls, name="dev") == "dev"


def test_a_login_string_works_without_files(founded, home, monkeypatch):
    invitation = founded.invite("ann")
    text = invitation["string"]
    assert who(founded.urls, login=f'\ufeff"{text[:50]}\r\n  {text[50:]}"\n') == "ann"
    assert not home.exists()
    monkeypatch.setenv("RAFTBOARD_LOGIN", text)
    assert who(founded.urls) == "ann"
    with pytest.raises(ValueError, match=r"not the usual ones.*RAFTBOARD_URL"):
        who()
    usual = founded.invite("bob", addresses=["n1.invalid:8970", "[::1]:8970"])["string"]
    assert "['https://n1.invalid:8972', 'https://[::1]:8972']" in repr(raftboard.connect(login=usual))
    founded.run("login")
    assert who() == "ann"
    founded.revoke(invitation)
    with pytest.raises(raftboard.Forbidden, match=r"login string.*raftboard invite"):
        who(founded.urls, login=text, profile="none")


def test_a_login_string_checks_its_pin_before_it_sends_the_token(founded, impostor):
    text = founded.invite("ann")["string"]
    with pytest.raises(raftboard.NotDone, match="CERTIFICATE_VERIFY_FAILED"):
        who(impostor.url, login=text)
    impostor.bundle = impostor.cacert.read_bytes()
    with pytest.raises(raftboard.NotDone, match="lacks the pinned authority"):
        who(impostor.url, login=text)
    with pytest.raises(ValueError, match="only to servers that its own authority"):
        who(impostor.url, login=text, cacert=impostor.cacert)
    with pytest.raises(ValueError, match="does not use TLS"):
        who(impostor.url.replace("https", "http"), login=text)
    assert who([impostor.url, *founded.urls], login=text) == "ann"
    assert len(impostor.heard) >= 2
    assert "Authorization" not in "".join(impostor.heard)


def test_a_string_may_come_with_its_command_or_in_a_sentence(founded):
    text = founded.invite("ann")["string"]
    for pasted in (f"raftboard login {text}\n", f"<{text}>", text + ".", f"Run `raftboard login {text}`."):
        assert who(founded.urls, login=pasted) == "ann"


def test_a_damaged_or_misplaced_string_is_refused_and_not_repeated(founded):
    text = founded.invite("ann")["string"]
    with founded.operator() as operator:
        join = operator.request("POST", "/v1/invitations", {"node": True})["string"]
    cut = [text[:end] for end in range(len("rblogin_"), len(text))]
    altered = [text[:at] + "AB"[text[at] == "A"] + text[at + 1 :] for at in range(len("rblogin_"), len(text))]
    altered += [text + "é", text + ".A", f"<{text[:-1]}>", text[:-1] + "."]
    cases = [({"login": damaged}, "cut short or altered") for damaged in [*cut, *altered]]
    cases += [({"login": join}, "serve --join"), ({"login": text[3:]}, "no login string")]
    cases += [({place: text}, "login") for place in ("token", "url", "profile")]
    cases += [({place: f"raftboard login {text}"}, "login or join string") for place in ("token", "url")]
    for options, reason in cases:
        with pytest.raises(ValueError, match=reason) as refusal:
            raftboard.connect(**options)
        assert text[70:90] not in str(refusal.value)


def test_strict_verification_accepts_a_certificate_and_its_successor(founded, monkeypatch):
    """Python 3.13 and later verify like this by default."""
    usual = ssl.create_default_context

    def strict(**options):
        context = usual(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", strict)
    text = founded.log_in("ann")["string"]
    certificate = founded.cacert.with_name("node.crt")
    boards = [raftboard.connect(), raftboard.connect(founded.urls, login=text)]
    boards.append(raftboard.connect(founded.urls, profile="none", cacert=founded.cacert, token=boards[0]._config.token))
    before = certificate.read_text()
    assert [principal(board) for board in boards] == ["ann"] * 3
    founded.kill(0)
    founded.flags = ("--cert-host=renewed.invalid",)  # A new name makes the node renew at once.
    founded.start(0)
    assert [principal(board) for board in boards] == ["ann"] * 3
    assert certificate.read_text() != before
    for board in boards:
        board.close()

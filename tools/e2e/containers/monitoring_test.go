//go:build deploy

package containers

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftboard/tools/e2e/machines"
)

const chartFiles = "../../../deploy/helm/raftboard/files/"

type alert struct {
	Alert, Expr string
	Annotations map[string]string
}

func alerts(t *testing.T) []alert {
	return decode[struct{ Groups []struct{ Rules []alert } }](t, readFile(t, chartFiles+"alerts.yaml")).Groups[0].Rules
}

func TestEveryAlertHasAPassingCaseAndARunbook(t *testing.T) {
	const cases = "testdata/alerts_test.yaml"
	if out, err := exec.Command("promtool", "test", "rules", cases).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, a := range alerts(t) {
		wantText(t, readFile(t, cases), "- alertname: "+a.Alert+"\n")
		// TestLinksBetweenPagesResolve follows the links of this page.
		_, row, _ := strings.Cut(readFile(t, "../../../docs/monitoring.md"), " `"+a.Alert+"`")
		row, _, _ = strings.Cut(row, "\n")
		wantText(t, row, "]("+strings.TrimPrefix(a.Annotations["runbook_url"], "docs/")+")")
	}
}

type dashboard struct {
	Panels     []struct{ Targets []struct{ Expr string } }
	Templating struct{ List []struct{ Query string } }
}

// checkMonitoring lets Prometheus scrape n1, n2 and n3, which must be healthy and receive writes.
func (s *site) checkMonitoring() {
	s.follow("docs/monitoring.md", "Set up Prometheus")
	s.run(`sed -i s/15s/1s/ prometheus.yml
		prometheus --config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address 127.0.0.1:9090 &>/run/prometheus.log &
		export PROMETHEUS=$!`)
	defer s.workstation.Run("kill $PROMETHEUS")
	s.refuses("raftboard get facts/none", "facts/none") // for the panel of refusals
	variables := strings.NewReplacer("$job", "raftboard", "$namespace", "", "$__rate_interval", "5m")
	await := func(query, answer string) {
		s.workstation.Eventually("answer=$(curl -sS 127.0.0.1:9090/api/v1/query --data-urlencode " +
			machines.Quote("query="+variables.Replace(query)) + `); echo "$answer"; [[ $answer == *'` + answer + `'* ]]`)
	}
	const someData, noData = `"value"`, `"result":[]`
	await("sum(up) == 3", someData)
	selectors := regexp.MustCompile(`\b(raftboard_\w+|up)\b(\{[^}]*\})?`)
	grafana := decode[dashboard](s.t, readFile(s.t, chartFiles+"dashboard.json"))
	var queries []string
	for _, panel := range grafana.Panels {
		for _, target := range panel.Targets {
			await(target.Expr, someData)
			queries = append(queries, target.Expr)
		}
	}
	if len(queries) == 0 {
		s.t.Fatal("the dashboard has no queries")
	}
	for _, variable := range grafana.Templating.List {
		queries = append(queries, variable.Query)
	}
	for _, a := range alerts(s.t) {
		await(a.Expr, noData)
		queries = append(queries, a.Expr)
	}
	// A misspelt name would only keep an alert silent, so each selector must match by itself.
	used := selectors.FindAllString(strings.Join(queries, " "), -1)
	slices.Sort(used)
	for _, selector := range slices.Compact(used) {
		await(selector, someData)
	}
}

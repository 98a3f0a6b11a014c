set -e
read -r url
for n in 1 2 3 4 5 6; do
  answers=$answers$(raftboard step "$n" -- curl -fsS "$url/$n")
done
curl -fsS "$url/result?$answers"

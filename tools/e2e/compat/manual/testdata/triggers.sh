# A job that prints a JSON string now needs --json, as breaks.txt says.
sed -i.old "s/--until-empty -- jq '/--until-empty --json -- jq '/" 1.sh
. ./1.sh
. ./2.sh
. ./3.sh
. ./4.sh

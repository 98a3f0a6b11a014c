# An item that may run without a purged input now needs --accept-gaps, as breaks.txt says.
sed -i.old "s|post claims/report2 |&--accept-gaps |" 2.sh
. ./1.sh
. ./2.sh

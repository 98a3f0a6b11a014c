# The page itself runs raftboard dev, and assumes the top of the checkout.
sed -i "s|^PYTHONPATH=client/python/src python3|python|" 6.sh
for n in 1 2 3 4 5 6 7; do . ./$n.sh; done

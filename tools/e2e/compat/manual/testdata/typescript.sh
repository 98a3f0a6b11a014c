# A block without the import goes on from the first two lines of the first. The second block needs a model's library.
for file in 3.ts 4.ts 5.ts 6.ts 3.mjs 4.mjs; do sed -i '1i import { connect } from "raftboard";\nconst board = await connect();' $file; done
# These are upgrade steps from breaks.txt.
sed -i '/board.mutate/s/{ signal }/{ default: { edits: 0 }, signal }/' ./*.mjs
sed -i '/child: true/s/board.postTo/job.&/' ./*.ts
tsc --noEmit --strict --module nodenext --target es2023 --types node --skipLibCheck 1.ts 3.ts 4.ts 5.ts 6.ts
echo paper >paper.pdf
for file in 1.ts 3.ts 4.ts 5.ts 6.ts 3.mjs 4.mjs; do
  export RAFTBOARD_BOARD="block-${file%.*}-${file#*.}"
  raftboard board create "$RAFTBOARD_BOARD" >/dev/null
  node $file
done
cmp paper.pdf out/copy.pdf

# Starts a learner. It rejects linearizable reads, so a serializable one must do. The deadline is extended while the learner receives data.
consistency=--consistency=s receives=yes
. ../../steps/scripts/start-member.sh

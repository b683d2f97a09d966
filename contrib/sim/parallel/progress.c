/*
 * progress.c
 *	  How far each origin is applied, as a commit records it and a restart reads it.
 *
 * A commit record names one replication origin, that of the group's last transaction. The progress
 * of the others is a vector in a table row, which the same transaction updates. Either can be
 * stale, so the greater one counts.
 */
#include "group.h"
#include "progress.h"

/* Record the progress of a commit group, as its commit record does. */
void
progress_log(const CommitGroup *group)
{
	const Txn *last = group_last(group);

	for (int t = 0; t < group->ntxns; t++)
		require(++w.logged[group->txns[t]->origin] == group->txns[t]->seq,
				"a transaction is lost or applied twice");
	w.progress[last->origin] = last->seq;
	if (plant != VECTOR_AFTER_COMMIT)
		progress_write_vector(group);
}

/* Commit the progress of the origins that the commit record does not name. */
void
progress_write_vector(const CommitGroup *group)
{
	for (int t = 0; t < group->ntxns; t++)
		if (group->txns[t]->origin != group_last(group)->origin)
			w.vector[group->txns[t]->origin] = group->txns[t]->seq;
}

/* Return whether a commit group has a commit record. */
bool
progress_covers(const CommitGroup *group)
{
	return w.progress[group_last(group)->origin] >= group_last(group)->seq;
}

/* Return the last seq of an origin that a new apply worker takes as applied. */
int
progress_restore(int origin)
{
	if (w.vector[origin] > w.progress[origin] && plant != RESTART_IGNORES_VECTOR)
		return w.vector[origin];
	return w.progress[origin];
}

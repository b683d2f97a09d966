/*
 * overdue.h
 *	  Changes for which code of the table's owner takes too long.
 */
#ifndef RP_APPLY_OVERDUE_H
#define RP_APPLY_OVERDUE_H

#include "postgres.h"

#include "apply/choose/chosen.h"
#include "server/compat_version.h"

/*
 * Enable the time limit (replp2p.change_timeout) for code of table owners in this process. Also
 * check whether the previous worker exited during a change. commit is the struct in which the
 * worker keeps its current local transaction. Call once per worker.
 */
void rp_overdue_watch(const RpCommit *commit);
/*
 * Rewrite error to say that the change which stream has read last took too long, and to name its
 * table. If workers have exited during that change instead, the error says so.
 */
void rp_overdue_explain(ErrorData *error, RpStream *stream);
/* Return whether change is a row of replp2p.schema_log, and so carries a schema change. */
bool rp_overdue_is_command(const RpStreamChange *change);
/*
 * Remember that the change which was read last was cancelled because it took too long. The next
 * attempt then fails at once at this change (rp_overdue_fail), without running it, and records the
 * failure. Call this when a commit group or an early transaction fails, because they record no
 * failures.
 */
void rp_overdue_note(void);
/* Return whether a deferred constraint is being checked for the row of an earlier change. */
bool rp_overdue_is_late(void);
/*
 * Let that change fail with the current ERROR in the next attempt, which must follow at once.
 * `overdue` is the result of rp_overdue_caught().
 */
void rp_overdue_note_late(bool overdue);
/*
 * Return the number (from 1) of the change that must fail at once (rp_overdue_note) in transaction
 * seq of the origin in slot. Return 0 if there is no such change.
 */
uint64 rp_overdue_change(int slot, uint64 seq);
/* Return whether the origin in slot has a change that must fail at once (rp_overdue_note). */
bool rp_overdue_any(int slot);
/*
 * Raise an ERROR in place of running a change that took too long in an earlier attempt
 * (rp_overdue_note).
 */
pg_noreturn void rp_overdue_fail(void);
/*
 * Stop the timer for code of table owners, and return whether the current ERROR was raised because
 * a change took too long. Call this first after catching an ERROR.
 */
bool rp_overdue_caught(void);
/*
 * Undo rp_overdue_note(), so that the noted change no longer fails at once. Call this when its
 * failure is recorded, or when an operator skips it.
 */
void rp_overdue_forget(void);

/* The table of the change that backlog.c applies, or NULL. No stream shows such a change. */
extern const P2pRelation *volatile rp_applying_table;

/*
 * Return whether the running code may belong to an earlier change, of another table. The present
 * change must not be blamed then. This is never so in the transaction suspect_seq of an origin.
 */
bool rp_overdue_is_misplaced(void);

#endif /* RP_APPLY_OVERDUE_H */

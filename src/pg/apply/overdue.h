/*
 * overdue.h
 *	  Changes for which code of the table's owner takes too long.
 */
#ifndef RP_APPLY_OVERDUE_H
#define RP_APPLY_OVERDUE_H

#include "postgres.h"

#include "apply/commit.h"

/* Limit the time of owners' code in this process. commit: where apply works. Once per worker. */
void rp_overdue_init(RpNode *node, const RpCommit *commit);
/* Make an error say why the change that was read last is overdue, and name its table or command. */
void rp_overdue_explain(ErrorData *error, RpStream *stream);
/* Return whether a change carries a schema change. */
bool rp_overdue_is_command(const RpStreamChange *change);
/*
 * Remember the change that was read last: it was cancelled because it took too long. Its next
 * attempt fails at once, where the failure can be recorded (rp_overdue_fail). For attempts, which
 * record none.
 */
void rp_overdue_note(void);
/* Return the change of this transaction that must fail at once; 0: none. */
uint64 rp_overdue_change(int slot, uint64 seq);
/* Return whether an origin has such a change. */
bool rp_overdue_any(int slot);
/* Raise the ERROR for that change. */
pg_noreturn void rp_overdue_fail(void);
/*
 * After an ERROR, before anything else: end the time limit. Return whether the change took too
 * long.
 */
bool rp_overdue_caught(void);
/*
 * Call with true before, and with false after the failure that was caught is recorded. Showing its
 * row runs code of the owner, too. Afterwards the next attempt may run his code again.
 */
void rp_overdue_record(bool begin);
/* The change is skipped. */
void rp_overdue_forget(void);

#endif /* RP_APPLY_OVERDUE_H */

/*
 * overdue.h
 *	  Changes for which code of the table's owner takes too long.
 */
#ifndef RP_APPLY_OVERDUE_H
#define RP_APPLY_OVERDUE_H

#include "postgres.h"

#include "apply/commit.h"

/*
 * Limit the time of owners' code in this process. commit is the worker's current local transaction.
 * Call once per worker.
 */
void rp_overdue_init(RpNode *node, const RpCommit *commit);
/*
 * Amend an error to say why the change that was read last is overdue, and name its table or
 * command.
 */
void rp_overdue_explain(ErrorData *error, RpStream *stream);
/* Return whether a change carries a schema change. */
bool rp_overdue_is_command(const RpStreamChange *change);
/*
 * Remember the change that was read last: it was cancelled because it took too long. Its next
 * attempt fails at once, where the failure can be recorded (rp_overdue_fail). Call this when a
 * group or an early transaction fails, because they record no failures.
 */
void rp_overdue_note(void);
/* Return the change of this transaction that must fail at once; 0: none. */
uint64 rp_overdue_change(int slot, uint64 seq);
/* Return whether an origin has a change that must fail at once. */
bool rp_overdue_any(int slot);
/* Raise the ERROR for a change that must fail at once. */
pg_noreturn void rp_overdue_fail(void);
/* Stop the timeout. Call this first after an ERROR. Return whether the change took too long. */
bool rp_overdue_caught(void);
/*
 * Call with true before the caught failure is recorded, and with false afterwards. Rendering the
 * changed row also runs code of the owner. After the second call, the next attempt may run the
 * owner's code again.
 */
void rp_overdue_record(bool begin);
/* Forget the change that must fail at once, for example because it is skipped. */
void rp_overdue_forget(void);

#endif /* RP_APPLY_OVERDUE_H */

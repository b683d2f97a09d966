/*
 * first_limits.h
 *	  Fits the first ids of a sequence to the commands that follow its creation.
 */
#ifndef RP_SEQUENCES_FIRST_LIMITS_H
#define RP_SEQUENCES_FIRST_LIMITS_H

#include "postgres.h"

#include "catalog/objectaccess.h"

#include "sequences/divide.h"

/*
 * Prepare a locked sequence for ALTER SEQUENCE. If it keeps its first ids, it has the user's
 * definition afterwards. Raises an ERROR if the command would leave the other nodes no values.
 */
void rp_first_limits_alter(Oid relation, const RpSequenceChange *change);
/* Return whether this node must ignore a RESTART, because its value is one of the holder's. */
bool rp_first_limits_ignore(Oid relation, const RpSequenceChange *change, const int64 *restart);
/* After the command, and before the sequence is divided: let the holder continue. */
void rp_first_limits_resume(Oid relation);

/* Note a new default or constraint. Called by the object access hook. */
void rp_first_limits_note(Oid class_id, Oid object_id, int sub_id);
/* Before a commit: shorten the first ids if their values now go into a smaller column. */
void rp_first_limits_commit(void);
/* Call this at the end of a transaction. */
void rp_first_limits_reset(void);

#endif /* RP_SEQUENCES_FIRST_LIMITS_H */

/*
 * pending.h
 *	  Schema changes of other nodes that are set aside, so that apply can continue.
 */
#ifndef RP_SCHEMA_PENDING_H
#define RP_SCHEMA_PENDING_H

#include "postgres.h"

#include "node/shmem.h"
#include "schema/line.h"

/* Why a command is set aside. replp2p.schema_states has the names of these states. */
typedef enum RpPendingState
{
	RP_PENDING_WAITING, /* for a schema worker */
	RP_PENDING_FAILED,
	RP_PENDING_IGNORED
} RpPendingState;

/*
 * Set a schema change of another node aside, so that apply can continue without it. Call this in
 * the transaction that would apply the change. message and hint describe the error, and may be
 * NULL. quotes_rows says whether the message can contain values of rows.
 */
void rp_pending_add(const RpSchemaLine *line, RpPendingState state, bool quotes_rows,
					const char *message, const char *hint);

/*
 * Forget the set-aside commands that concern only objects dropped by the command in `line`. That
 * command must already have its row in replp2p.schema_log.
 */
void rp_pending_drop(const RpSchemaLine *line);

/*
 * Forget each failed GRANT whose grantees are all named by the DROP OWNED in `line`.
 * DROP OWNED revokes the privileges of its roles, so an earlier GRANT must not succeed later, for
 * example when a role of that name is created.
 */
void rp_pending_drop_owned(const RpSchemaLine *line);

/* Return false if no command is set aside. Runs no query. Only the apply worker may call this. */
bool rp_pending_may_exist(void);

/*
 * Prepare the REFRESH MATERIALIZED VIEW in `line` for being set aside. Stores the OID of the view
 * in line->to_build, because its name may change. Also forgets earlier REFRESH commands for the
 * view that are still waiting.
 */
void rp_pending_refresh(RpSchemaLine *line);

/*
 * Return whether the command in `line` must wait for a set-aside command that concerns the same
 * object. The command in `line` must already have its row in replp2p.schema_log.
 */
bool rp_pending_overlaps(const RpSchemaLine *line);

/*
 * Return whether a failed command is set aside here for one of the objects in subjects. subjects is
 * a list of names (char *), as in RpTouched.subjects. Any process can call this.
 */
bool rp_pending_has_failed(const List *subjects);

/*
 * Claim a waiting command for this schema worker, and identify the command in *line. The command
 * stays locked until rp_pending_release(). Returns false if no waiting command is free. Call this
 * in a transaction.
 */
bool rp_pending_claim(RpSchemaLine *line);

/* Release the lock that rp_pending_claim() or rp_pending_keep() has taken on a command. */
void rp_pending_release(const RpSchemaLine *line);

/*
 * Lock a command from rp_pending_claim() again, after an abort has released the lock. Returns false
 * if another process has claimed the command in the meantime.
 */
bool rp_pending_keep(const RpSchemaLine *line);

/* Remove a command from the set-aside commands, because it is applied or no longer needed. */
void rp_pending_done(const RpSchemaLine *line);

/*
 * Record that another attempt to run a set-aside command has failed with `error`, and schedule the
 * next attempt. state is the command's new state, RP_PENDING_WAITING or RP_PENDING_FAILED.
 */
void rp_pending_failed(const RpSchemaLine *line, RpPendingState state, const ErrorData *error);
/* Record the lock timeout of a command that stays claimed, and runs again when it can. */
void rp_pending_blocked(const RpSchemaLine *line, const ErrorData *error);

/*
 * Return the message to store for the error of a schema change. If a row violates a constraint, the
 * message includes the error's detail, which contains the row's values. For DROP ROLE, the detail
 * names what depends on the role.
 */
const char *rp_pending_message(const ErrorData *error);

/* Return a hint that tells an administrator what to do about the error of a schema change. */
const char *rp_pending_hint(const ErrorData *error);
/* Likewise, but prefer the hint of rp_hindrance_find(). Call this only where that one may be. */
const char *rp_pending_hint_with_cause(const ErrorData *error);

/*
 * Terminate the schema workers that may hold the lock for which apply has just waited in vain.
 * slot: of the origin of its command. Their commands start again from the beginning after some
 * seconds. Only the apply worker may call this.
 */
void rp_pending_yield(int slot);

/*
 * Retry failed commands, and start a schema worker for waiting commands. The apply worker calls
 * this between transactions. Returns the monotonic time of the next call in microseconds, or 0 if
 * no command is set aside.
 */
int64 rp_pending_upkeep(RpNode *node);

#endif /* RP_SCHEMA_PENDING_H */

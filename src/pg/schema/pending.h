/*
 * pending.h
 *	  Schema changes of other nodes that are set aside, so that apply can continue.
 */
#ifndef RP_SCHEMA_PENDING_H
#define RP_SCHEMA_PENDING_H

#include "postgres.h"

#include "node/shmem.h"
#include "schema/line.h"

/*
 * Set a schema change aside, in the transaction that would apply it. state: waiting (for a process
 * of its own), failed or ignored.
 */
void rp_pending_add(const RpSchemaLine *line, const char *state, bool quotes_rows,
					const char *message, const char *hint);
/* On a joining node: fill a materialized view later. */
void rp_pending_fill_view(Oid view);
/*
 * Given a command that drops objects, forget the set-aside commands that concern only these
 * objects. The dropping command must already have its row in schema_log.
 */
void rp_pending_drop(const RpSchemaLine *line);
/*
 * DROP OWNED revokes the privileges of roles. So forget each GRANT and REVOKE that is set aside and
 * names only these roles. Otherwise a GRANT could succeed later, for example when a role of that
 * name is created.
 */
void rp_pending_drop_owned(const RpSchemaLine *line);
/*
 * Prepare to set a REFRESH aside: find its materialized view, whose name may change, and forget
 * earlier REFRESH commands for it that are still waiting.
 */
void rp_pending_refresh(RpSchemaLine *line);
/*
 * Return whether a command that is set aside has to run before the command in line, which must
 * already have its row in schema_log.
 */
bool rp_pending_overlaps(const RpSchemaLine *line);
/*
 * Return whether a command has failed here for one of these objects: char *. Any process can call
 * this.
 */
bool rp_pending_has_failed(const List *subjects);
/*
 * After a command on which rows depend: ERROR if an earlier command has failed for an object that
 * this command uses.
 */
void rp_pending_used_check(const RpSchemaLine *line, const RpTouched *touched);
/*
 * For a process that runs waiting commands: find a command that no other process is running, and
 * lock it until rp_pending_release(). Return false if there is none. Call this in a transaction.
 */
bool rp_pending_claim(RpSchemaLine *line);
void rp_pending_release(const RpSchemaLine *line);
/*
 * Claim a command again after an abort has released its lock. Return false if another process has
 * claimed it in the meantime.
 */
bool rp_pending_keep(const RpSchemaLine *line);
/* Record that the command is applied, or that another attempt has failed. */
void rp_pending_done(const RpSchemaLine *line);
void rp_pending_failed(const RpSchemaLine *line, const char *state, const ErrorData *error);
/*
 * Return the message to store for a command's error. If a row violates a constraint, the message
 * contains the row's values.
 */
const char *rp_pending_message(const ErrorData *error);
/* Return what an administrator can do about the error of a schema change. */
const char *rp_pending_hint(const ErrorData *error);
/*
 * Terminate the processes that run waiting commands, because they may hold a lock that apply needs.
 * After some seconds their commands start again from the beginning.
 */
void rp_pending_yield(void);
/*
 * Retry failed commands, and start a process for waiting commands. The apply worker calls this
 * between transactions. Returns when to call it again, as a monotonic time in microseconds; 0 if
 * nothing is set aside.
 */
int64 rp_pending_upkeep(RpNode *node);

#endif /* RP_SCHEMA_PENDING_H */

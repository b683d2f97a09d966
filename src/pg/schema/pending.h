/*
 * pending.h
 *	  Schema changes of other nodes that are not applied here yet, while other changes go on.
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
/* A command drops objects: forget what is set aside for these only. Its row is in schema_log. */
void rp_pending_drop(const RpSchemaLine *line);
/*
 * DROP OWNED takes away what roles were granted: forget each GRANT and REVOKE that is set aside and
 * names only these roles. A GRANT would succeed later, for example when a role of that name is
 * created.
 */
void rp_pending_drop_owned(const RpSchemaLine *line);
/*
 * Prepare to set a REFRESH aside: find its materialized view, whose name may change, and forget
 * earlier ones that wait, which have become needless.
 */
void rp_pending_refresh(RpSchemaLine *line);
/*
 * Return whether a command that is set aside has to run first. The row of this one is in
 * schema_log.
 */
bool rp_pending_overlaps(const RpSchemaLine *line);
/*
 * Return whether a command has failed here for one of these objects: char *. Any process can call
 * this.
 */
bool rp_pending_has_failed(const List *subjects);
/*
 * After a command on which rows depend: ERROR if an earlier one has failed for an object that it
 * uses.
 */
void rp_pending_used_check(const RpSchemaLine *line, const RpTouched *touched);
/*
 * For a process that runs waiting commands: find one that no other process is running, and keep
 * others away from it until rp_pending_release(). Return false if there is none. In a transaction.
 */
bool rp_pending_claim(RpSchemaLine *line);
void rp_pending_release(const RpSchemaLine *line);
/* An abort has released it: claim it again. Return false if another process has it by now. */
bool rp_pending_keep(const RpSchemaLine *line);
/* Record that it is applied, or that another attempt has failed. */
void rp_pending_done(const RpSchemaLine *line);
void rp_pending_failed(const RpSchemaLine *line, const char *state, const ErrorData *error);
/* Return the message of such an error. If a row violates a constraint, it contains the values. */
const char *rp_pending_message(const ErrorData *error);
/* Return what an administrator can do about the error of a schema change. */
const char *rp_pending_hint(const ErrorData *error);
/*
 * Stop the processes for waiting commands for some seconds, because they may hold a lock that apply
 * needs. They then start again from the beginning.
 */
void rp_pending_yield(void);
/*
 * Retry what has failed, and start a process for what needs one. The apply worker calls this
 * between transactions. Returns when to call it again, monotonic; 0: nothing is set aside.
 */
int64 rp_pending_upkeep(RpNode *node);

#endif /* RP_SCHEMA_PENDING_H */

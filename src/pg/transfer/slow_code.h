/*
 * slow_code.h
 *	  Limits how long a table owner's code, such as an index expression, may run during a join.
 */
#ifndef RP_TRANSFER_SLOW_CODE_H
#define RP_TRANSFER_SLOW_CODE_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Turn on the time limit (replp2p.change_timeout) for code of table owners, such as functions in
 * indexes and constraints. Call this once per process.
 */
void rp_slow_code_init(RpNode *of_node);
/*
 * Record which table this process is working on, so that error messages and health() can name it if
 * its owner's code is slow.
 */
void rp_slow_code_place(Oid table);
/*
 * Stop the timer for table owners' code after an ERROR. If the time limit caused the error, rewrite
 * `error` to say so, and return true. Call this first when handling the error.
 */
bool rp_slow_code_explain(ErrorData *error);
/*
 * Raise an ERROR if the previous join worker had to exit because a table owner's code ignored its
 * cancellation. Each exit is reported only once.
 */
void rp_slow_code_report(void);

#endif /* RP_TRANSFER_SLOW_CODE_H */

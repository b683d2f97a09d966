/*
 * slow_code.h
 *	  Code of a table's owner that takes too long during a join.
 */
#ifndef RP_TRANSFER_SLOW_CODE_H
#define RP_TRANSFER_SLOW_CODE_H

#include "postgres.h"

#include "node/shmem.h"

/* Limit the time of owners' code in this process. Once per process. */
void rp_slow_code_init(RpNode *of_node);
/* Set the table that this process works on, for error messages and health(). */
void rp_slow_code_place(Oid table);
/*
 * After an ERROR, before anything else: end the time limit. If code took too long, make the error
 * say so, and return true.
 */
bool rp_slow_code_explain(ErrorData *error);
/*
 * ERROR if the last join worker had to exit because an owner's code did not stop. Each such exit is
 * reported once.
 */
void rp_slow_code_report(void);

#endif /* RP_TRANSFER_SLOW_CODE_H */

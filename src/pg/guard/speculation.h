/*
 * speculation.h
 *	  Refuses a write in the middle of INSERT ... ON CONFLICT.
 */
#ifndef RP_GUARD_SPECULATION_H
#define RP_GUARD_SPECULATION_H

#include "postgres.h"

/* Note that a statement with ON CONFLICT starts. */
void rp_speculation_expect(void);
/* ERROR if a row waits for its confirmation. `table` is written; InvalidOid means the catalogs. */
void rp_speculation_check(Oid table);

#endif /* RP_GUARD_SPECULATION_H */

/*
 * merge_limits.h
 *	  Refuses a column merge together with a constraint that its result could violate.
 */
#ifndef RP_SCHEMA_SEND_MERGE_LIMITS_H
#define RP_SCHEMA_SEND_MERGE_LIMITS_H

#include "postgres.h"

/* A query with a row for each such pair. Two of its columns are relation and column_name. */
extern const char rp_merge_limits_sql[];

/* ERROR if this transaction has brought such a pair together, from the command `before` on. */
void rp_merge_limits_refuse(CommandId before);

#endif /* RP_SCHEMA_SEND_MERGE_LIMITS_H */

/*
 * key_types.h
 *	  Refuses a key whose equal values could get different hashes.
 */
#ifndef RP_SCHEMA_SEND_KEY_TYPES_H
#define RP_SCHEMA_SEND_KEY_TYPES_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return a query for the tables with such a key. A partition counts as the root of its tree. The
 * columns are relation and type. `condition` can limit the tables by indrelid.
 */
char *rp_key_types_sql(const char *condition);

/* ERROR if one of these relations (OIDs) has got such a key, from the command `before` on. */
void rp_key_types_refuse(const List *relations, CommandId before);

#endif /* RP_SCHEMA_SEND_KEY_TYPES_H */

/*
 * key_hint.h
 *	  The commands that add the columns of a sender's filter to the key of its table.
 */
#ifndef RP_FEEDS_KEY_HINT_H
#define RP_FEEDS_KEY_HINT_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return commands that give a table and its partitions a key with `columns`, which is an SQL list.
 * `added` (char *) are those that the present key lacks. The caller has locked the partitions.
 */
char *rp_key_commands(Oid table, const List *added, const char *columns);

#endif /* RP_FEEDS_KEY_HINT_H */

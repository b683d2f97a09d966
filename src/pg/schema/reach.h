/*
 * reach.h
 *	  Which objects the rows of tables depend on.
 */
#ifndef RP_SCHEMA_REACH_H
#define RP_SCHEMA_REACH_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/*
 * Return whether an object is a table or a part of one, or is used by a table, directly or
 * indirectly.
 */
bool rp_reaches_table(const ObjectAddress *object);

/*
 * Return the names of all objects that the given objects use, directly or indirectly. objects is a
 * list of ObjectAddress *. The result is a list of object identities (char *).
 */
List *rp_used_names(const List *objects);

#endif /* RP_SCHEMA_REACH_H */

/*
 * reach.h
 *	  Which objects the rows of tables depend on.
 */
#ifndef RP_SCHEMA_REACH_H
#define RP_SCHEMA_REACH_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/* Return whether an object is a table or a part of one, or a table uses it, also through others. */
bool rp_reaches_table(const ObjectAddress *object);
/*
 * Return the identities of all that objects use, also through others: char *. objects:
 * ObjectAddress *.
 */
List *rp_used_names(const List *objects);

#endif /* RP_SCHEMA_REACH_H */

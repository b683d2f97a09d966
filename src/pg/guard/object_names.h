/*
 * object_names.h
 *	  Values that are sent as the name of an object, such as regclass.
 */
#ifndef RP_GUARD_OBJECT_NAMES_H
#define RP_GUARD_OBJECT_NAMES_H

#include "postgres.h"

/*
 * If the role `reader` could not look up such a value on another node, return why, as a sentence.
 * Otherwise return NULL, also for all other types.
 */
const char *rp_object_name_obstacle(Oid type, Datum value, Oid reader);

#endif /* RP_GUARD_OBJECT_NAMES_H */

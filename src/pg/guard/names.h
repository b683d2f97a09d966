/*
 * names.h
 *	  Keeps a role from changing the names by which nodes know another role's rows.
 */
#ifndef RP_GUARD_NAMES_H
#define RP_GUARD_NAMES_H

#include "postgres.h"

#include "catalog/objectaccess.h"

/* ERROR if a client's command does that. Called from the object access hook. */
void rp_names_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_GUARD_NAMES_H */

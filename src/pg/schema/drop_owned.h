/*
 * drop_owned.h
 *	  DROP OWNED beside a concurrent GRANT.
 */
#ifndef RP_SCHEMA_DROP_OWNED_H
#define RP_SCHEMA_DROP_OWNED_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/* Revoke a role's privileges on an object as DROP OWNED by `author` does, if it may. */
void rp_drop_owned_revoke(Oid author, Oid role, const ObjectAddress *object);

#endif /* RP_SCHEMA_DROP_OWNED_H */

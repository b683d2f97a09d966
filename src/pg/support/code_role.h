/*
 * code_role.h
 *	  Chooses the role that runs the code of a table whose parts belong to several owners.
 */
#ifndef RP_SUPPORT_CODE_ROLE_H
#define RP_SUPPORT_CODE_ROLE_H

#include "postgres.h"

#include "access/transam.h"

/*
 * An OID that no role has. Code that runs under this OID has only the privileges of PUBLIC, and can
 * own nothing.
 */
#define RP_PUBLIC_ONLY ((Oid) (FirstNormalObjectId - 1))

/*
 * Return the less privileged of two roles: the role whose privileges the other role also has.
 * Returns RP_PUBLIC_ONLY if neither has the privileges of the other.
 */
Oid rp_role_lesser(Oid a, Oid b);
/*
 * Return the role that must run the code of a table. This is the least privileged among the owners
 * of the table and of the objects that can add code to it, such as domains (code_role.c). Pass the
 * role to rp_owner_begin() before the server parses values for the table, or evaluates its
 * expressions.
 *
 * Unless has_parts is NULL, *has_parts is set to whether a change of a type or function can change
 * the result. If the table does not exist, this returns RP_PUBLIC_ONLY and does not set *has_parts.
 */
Oid rp_code_role(Oid table, bool *has_parts);

#endif /* RP_SUPPORT_CODE_ROLE_H */

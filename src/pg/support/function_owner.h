/*
 * function_owner.h
 *	  Prevents functions of ordinary users from running with the rights of another role.
 */
#ifndef RP_SUPPORT_FUNCTION_OWNER_H
#define RP_SUPPORT_FUNCTION_OWNER_H

#include "postgres.h"

/* Install the hooks. They leave the statements of clients alone. */
void		rp_function_owner_install(void);
/* Return the owner of a function; InvalidOid if that is a superuser. */
Oid			rp_function_ordinary_owner(Oid function);
/* Return whether code of ours has called a function of an ordinary user that has not returned yet. */
bool		rp_ordinary_function_is_running(void);
/*
 * From now on until it is called with false, refuse to call a function of a superuser as a superuser
 * if it can have an effect. For statements whose text comes from ordinary users. An ERROR does
 * not end this.
 */
void		rp_function_effects_refuse(bool refuse);

#endif							/* RP_SUPPORT_FUNCTION_OWNER_H */

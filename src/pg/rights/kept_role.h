/*
 * kept_role.h
 *	  Rolls back a subtransaction of a client, but keeps its SET ROLE.
 */
#ifndef RP_RIGHTS_KEPT_ROLE_H
#define RP_RIGHTS_KEPT_ROLE_H

#include "postgres.h"

/* Call rp_rollback_keeping_settings(), and keep the current user, too. */
void rp_rollback_keeping_role(void);

#endif /* RP_RIGHTS_KEPT_ROLE_H */

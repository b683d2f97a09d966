/*
 * bring_roles.h
 *	  Lets a command bring along the roles that it needs, and that the group lacks.
 */
#ifndef RP_SCHEMA_SEND_BRING_ROLES_H
#define RP_SCHEMA_SEND_BRING_ROLES_H

#include "postgres.h"

#include "schema/send/outgoing.h"

/*
 * Adopt and send the roles that a command needs. Raises an ERROR if a member can neither get nor
 * use one of them. Call this with the schema lock, before the row of the command is inserted.
 */
void rp_roles_bring(RpOutgoing *command);

/* Only raise the ERROR of rp_roles_bring(). */
void rp_roles_bring_check(const RpOutgoing *command);

/* Raise an ERROR if a member could not follow a command that gives a name to a role. */
void rp_new_role_check(const RpOutgoing *command, bool on_request);

#endif /* RP_SCHEMA_SEND_BRING_ROLES_H */

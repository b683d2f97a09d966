/*
 * role_power.h
 *	  What a role can do to the server, for statements that another node sends in its name.
 */
#ifndef RP_SUPPORT_ROLE_POWER_H
#define RP_SUPPORT_ROLE_POWER_H

#include "postgres.h"

/* What a role can do to the server. ONLY APPEND: other nodes are told. */
typedef enum RpPower
{
	RP_POWER_ORDINARY = 0,
	RP_POWER_CAN_GROW = 1, /* it can get the rights of a superuser, by creating roles for example */
	RP_POWER_SUPERUSER = 2
} RpPower;

/* Return what a role of this server can do. Costs next to nothing for the same role again. */
RpPower rp_role_power(Oid role);

#endif /* RP_SUPPORT_ROLE_POWER_H */

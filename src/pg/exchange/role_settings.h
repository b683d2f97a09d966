/*
 * role_settings.h
 *	  Keeps the settings of the role for peers out of their sessions.
 */
#ifndef RP_EXCHANGE_ROLE_SETTINGS_H
#define RP_EXCHANGE_ROLE_SETTINGS_H

/* Install the hook that does it when a peer connects. */
void		rp_role_settings_install(void);
/* Let the session follow the server's configuration again. Call this for each message. */
void		rp_role_settings_release(void);

#endif							/* RP_EXCHANGE_ROLE_SETTINGS_H */

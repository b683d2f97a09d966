/*
 * password_file.h
 *	  The password file of the server's user, from which libpq takes the password for peers.
 */
#ifndef RP_LINK_PASSWORD_FILE_H
#define RP_LINK_PASSWORD_FILE_H

/*
 * Take away the permissions of group and others from the password file, if it has any. libpq would
 * ignore the file. Does nothing if the file is missing, or the server's user cannot change it.
 */
void rp_password_file_protect(void);

/* Return a number that changes when the file is changed, or 0 if there is no file. */
uint64 rp_password_file_version(void);
/*
 * Return the password that the file has for a role on all servers, if libpq would prefer another
 * one that is not meant for that role: PGPASSWORD, or that of an earlier line for all roles.
 * Otherwise return NULL. Works outside of a transaction.
 */
char *rp_password_if_hidden(const char *database, const char *role);

#endif /* RP_LINK_PASSWORD_FILE_H */

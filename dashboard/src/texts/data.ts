/**
 * The texts of the data browser. Each key is the English text that a component passes to `t` (translations.ts), and its
 * value is the text in Spanish and French. `{name}` is a parameter.
 */
export const DATA_TEXTS = {
  keys: ['claves', 'clés'],
  key: ['clave', 'clé'],
  value: ['valor', 'valeur'],
  'revision {revision}': ['revisión {revision}', 'révision {revision}'],
  '{keys} deleted': ['borrado: {keys}', 'supprimé : {keys}'],
  'Delete {keys}?': ['¿Borrar {keys}?', 'Supprimer {keys} ?'],
  'Overwrite this key?': ['¿Sobrescribir esta clave?', 'Écraser cette clé ?'],
  'A running program holds this key. After your write, the key stays when the program ends, and may block a lock forever.':
    [
      'Un programa en ejecución tiene esta clave. Tras la escritura, la clave permanece cuando el programa termina, y puede impedir un bloqueo para siempre.',
      'Un programme en cours détient cette clé. Après l’écriture, la clé reste quand le programme se termine, et peut bloquer un verrou pour toujours.',
    ],
  'delete {keys}': ['borrar {keys}', 'supprimer {keys}'],
  cancel: ['cancelar', 'annuler'],
  saved: ['guardado', 'enregistré'],
  'Not saved: this key exists already.': [
    'No se guardó: esta clave ya existe.',
    'Non enregistré : cette clé existe déjà.',
  ],
  'Not saved: the key was changed meanwhile.': [
    'No se guardó: la clave ha cambiado mientras tanto.',
    'Non enregistré : la clé a changé entre-temps.',
  ],
  'New key': ['Nueva clave', 'Nouvelle clé'],
  'This key has expired or was deleted since you began.': [
    'Mientras tanto, esta clave ha caducado o se ha borrado.',
    'Cette clé a expiré ou a été supprimée entre-temps.',
  ],
  'Somebody has changed this key since you began.': [
    'Alguien ha cambiado esta clave desde que empezó.',
    'Quelqu’un a changé cette clé entre-temps.',
  ],
  'The key now has your value, so your save has probably worked.': [
    'La clave ya tiene su valor, así que probablemente se guardó.',
    'La clé a maintenant votre valeur : l’enregistrement a sans doute réussi.',
  ],
  'This key has changed, perhaps by your own save that got no answer.': [
    'Esta clave ha cambiado, quizá por su propia escritura, que quedó sin respuesta.',
    'Cette clé a changé, peut-être par votre propre enregistrement, resté sans réponse.',
  ],
  'This name has escapes. Type two backslashes to get one. The key will be named:': [
    'Este nombre tiene secuencias de escape. Escriba dos barras inversas para obtener una. La clave se llamará:',
    'Ce nom contient des échappements. Tapez deux barres obliques inverses pour en obtenir une. La clé s’appellera :',
  ],
  'This text has mixed line ends, or a CR alone. Only hex keeps them.': [
    'Este texto mezcla finales de línea, o tiene un CR suelto. Solo hex los conserva.',
    'Ce texte mélange les fins de ligne, ou contient un CR isolé. Seul le format hex les conserve.',
  ],
  'change all to {name}': ['cambiar todos a {name}', 'tout convertir en {name}'],
  'time to live': ['tiempo de vida', 'durée de vie'],
  'keeps its time limit': ['conserva su caducidad', 'garde son échéance'],
  'never expires': ['no caduca', 'n’expire jamais'],
  seconds: ['segundos', 'secondes'],
  'expected a number from 0.001 to 9 billion': [
    'se espera un número entre 0,001 y 9000 millones',
    'il faut un nombre entre 0,001 et 9 milliards',
  ],
  'Its current value:': ['Su valor actual:', 'Sa valeur actuelle :'],
  'Old data, read at {time}:': [
    'Datos antiguos, leídos a las {time}:',
    'Données anciennes, lues à {time} :',
  ],
  'find the next difference': ['buscar la siguiente diferencia', 'chercher la différence suivante'],
  'save my value anyway': ['guardar mi valor de todos modos', 'enregistrer quand même ma valeur'],
  'The file is too large for a value.': [
    'El archivo es demasiado grande para un valor.',
    'Le fichier est trop grand pour une valeur.',
  ],
  'Not saved yet:': ['Sin guardar:', 'Pas encore enregistré :'],
  'Discard your changes?': ['¿Descartar los cambios?', 'Abandonner vos modifications ?'],
  'This value is too large to edit here. You can replace it by a file.': [
    'Este valor es demasiado grande para editarlo aquí. Puede sustituirlo por un archivo.',
    'Cette valeur est trop grande pour être modifiée ici. Vous pouvez la remplacer par un fichier.',
  ],
  format: ['formato', 'format'],
  'expected pairs of hexadecimal digits': [
    'se esperan pares de cifras hexadecimales',
    'il faut des paires de chiffres hexadécimaux',
  ],
  'valid JSON': ['JSON válido', 'JSON valide'],
  'not valid JSON': ['JSON no válido', 'JSON non valide'],
  indent: ['sangrar', 'indenter'],
  'from a file': ['de un archivo', 'depuis un fichier'],
  'A recording cannot list keys or files.': [
    'Una grabación no puede listar claves ni archivos.',
    'Un enregistrement ne peut lister ni clés ni fichiers.',
  ],
  Keys: ['Claves', 'Clés'],
  Changes: ['Cambios', 'Changements'],
  '{keys} created': ['creado: {keys}', 'créé : {keys}'],
  '{keys} changed': ['cambiado: {keys}', 'changé : {keys}'],
  'to undo:': ['para deshacer:', 'pour annuler :'],
  'Changes from revision {revision} on: {count}.': [
    'Cambios desde la revisión {revision}: {count}.',
    'Changements depuis la révision {revision} : {count}.',
  ],
  'For older changes, use relevo history.': [
    'Para cambios anteriores, use relevo history.',
    'Pour les changements plus anciens, utilisez relevo history.',
  ],
  'Enter a prefix that you may read.': [
    'Escriba un prefijo que pueda leer.',
    'Saisissez un préfixe que vous pouvez lire.',
  ],
  Leases: ['Concesiones', 'Baux'],
  Members: ['Miembros', 'Membres'],
  Users: ['Usuarios', 'Utilisateurs'],
  Alarms: ['Alarmas', 'Alarmes'],
  Replicas: ['Réplicas', 'Répliques'],
  Files: ['Archivos', 'Fichiers'],
  'kinds of data': ['tipos de datos', 'sortes de données'],
  'Keys and files always show the current state, not the selected moment.': [
    'Las claves y los archivos muestran siempre el estado actual, no el momento elegido.',
    'Les clés et les fichiers montrent toujours l’état actuel, pas l’instant choisi.',
  ],
  'back to the list': ['volver a la lista', 'retour à la liste'],
  edit: ['editar', 'modifier'],
  delete: ['borrar', 'supprimer'],
  'This key does not exist.': ['Esta clave no existe.', 'Cette clé n’existe pas.'],
  version: ['versión', 'version'],
  'changed at revision': ['cambiada en la revisión', 'changée à la révision'],
  'created at revision': ['creada en la revisión', 'créée à la révision'],
  'lease {id}': ['concesión {id}', 'bail {id}'],
  'This is the value of revision {revision}.': [
    'Este es el valor de la revisión {revision}.',
    'Ceci est la valeur de la révision {revision}.',
  ],
  'show the current value': ['mostrar el valor actual', 'montrer la valeur actuelle'],
  'Older changes are compacted.': [
    'Los cambios anteriores están compactados.',
    'Les changements plus anciens sont compactés.',
  ],
  History: ['Historial', 'Historique'],
  'The same value was written again.': [
    'Se volvió a escribir el mismo valor.',
    'La même valeur a été réécrite.',
  ],
  'Only the white space of the JSON has changed.': [
    'Solo ha cambiado el espaciado del JSON.',
    'Seule la mise en forme du JSON a changé.',
  ],
  'Too much to compare here: {before} before, {after} after.': [
    'Demasiado extenso para compararlo aquí: {before} antes, {after} después.',
    'Trop volumineux pour être comparé ici : {before} avant, {after} après.',
  ],
  'More changed lines: {count}.': [
    'Otras líneas modificadas: {count}.',
    'Autres lignes modifiées : {count}.',
  ],
  current: ['actual', 'actuelle'],
  restore: ['restaurar', 'restaurer'],
  'restored the value of revision {revision}': [
    'se restauró el valor de la revisión {revision}',
    'la valeur de la révision {revision} est restaurée',
  ],
  'show older changes': ['mostrar cambios anteriores', 'montrer des changements plus anciens'],
  'No older changes were found.': [
    'No se encontraron cambios anteriores.',
    'Aucun changement plus ancien n’a été trouvé.',
  ],
  'look for earlier deletions': [
    'buscar borrados anteriores',
    'chercher des suppressions antérieures',
  ],
  deleted: ['borrada', 'supprimée'],
  created: ['creada', 'créée'],
  changed: ['cambiada', 'changée'],
  'the open key': ['la clave abierta', 'la clé ouverte'],
  'search keys': ['buscar claves', 'chercher des clés'],
  'prefix, or part of a key': ['prefijo, o parte de una clave', 'préfixe, ou partie d’une clé'],
  'new key': ['nueva clave', 'nouvelle clé'],
  'To write a key in the playground, use the Cluster view.': [
    'Para escribir una clave en el simulador, use la vista Clúster.',
    'Pour écrire une clé dans le simulateur, utilisez la vue Cluster.',
  ],
  'Choose a key to see its value and its history.': [
    'Elija una clave para ver su valor y su historial.',
    'Choisissez une clé pour voir sa valeur et son historique.',
  ],
  '{keys} with this prefix': ['{keys} con este prefijo', '{keys} avec ce préfixe'],
  'search within keys': ['buscar dentro de las claves', 'chercher dans les clés'],
  'There are no keys yet.': ['Aún no hay claves.', 'Il n’y a pas encore de clés.'],
  'tree of keys': ['árbol de claves', 'arbre des clés'],
  'delete all keys in {folder}': [
    'borrar todas las claves de {folder}',
    'supprimer toutes les clés de {folder}',
  ],
  name: ['nombre', 'nom'],
  'show values': ['mostrar valores', 'montrer les valeurs'],
  'hide values': ['ocultar valores', 'masquer les valeurs'],
  'Files contain values, and values are hidden.': [
    'Los archivos contienen valores, y los valores están ocultos.',
    'Les fichiers contiennent des valeurs, et celles-ci sont masquées.',
  ],
  empty: ['vacío', 'vide'],
  Lock: ['Bloqueo', 'Verrou'],
  'holds the lock': ['tiene el bloqueo', 'détient le verrou'],
  waits: ['espera', 'attend'],
  blocks: ['impide el paso', 'bloque'],
  'This key had a time limit. If you write a value now, the key will never expire.': [
    'Esta clave tenía caducidad. Si escribe un valor ahora, la clave no caducará nunca.',
    'Cette clé avait une durée de vie limitée. Si vous écrivez une valeur maintenant, la clé n’expirera jamais.',
  ],
  'The time limit of this key has changed. If you write a value now, it expires in:': [
    'La caducidad de esta clave ha cambiado. Si escribe un valor ahora, caducará en:',
    'La durée de vie de cette clé a changé. Si vous écrivez une valeur maintenant, elle expirera dans :',
  ],
  '{key} had a time limit, and now never expires': [
    '{key} tenía caducidad y ahora ya no caduca',
    '{key} avait une durée de vie limitée et n’expire plus',
  ],
  'expires in': ['caduca en', 'expire dans'],
  'expires {date}': ['caduca el {date}', 'expire le {date}'],
  'in {left}': ['en {left}', 'dans {left}'],
  'previous page': ['página anterior', 'page précédente'],
  'page {page}': ['página {page}', 'page {page}'],
  'next page': ['página siguiente', 'page suivante'],
  'searching …': ['buscando …', 'recherche …'],
  'found {found}, in {read} of {keys}': [
    'encontradas: {found}, en {read} de {keys}',
    'trouvées : {found}, dans {read} sur {keys}',
  ],
  'search further': ['seguir buscando', 'chercher plus loin'],
  'keys that were found': ['claves encontradas', 'clés trouvées'],
  'There are no leases.': ['No hay concesiones.', 'Il n’y a pas de baux.'],
  'its keys': ['sus claves', 'ses clés'],
  unknown: ['desconocido', 'inconnu'],
  ended: ['terminada', 'terminé'],
  'time left': ['tiempo restante', 'temps restant'],
  '{left} of {all} left': ['restante: {left} de {all}', 'reste {left} sur {all}'],
  '{keys} in all': ['{keys} en total', '{keys} en tout'],
  'not started': ['sin arrancar', 'non démarré'],
  id: ['identificador', 'identifiant'],
  voter: ['votante', 'votant'],
  'for clients': ['para clientes', 'pour les clients'],
  'for peers': ['para otros nodos', 'pour les autres nœuds'],
  'There are no users, so everybody may do everything.': [
    'No hay usuarios, así que todos pueden hacerlo todo.',
    'Il n’y a pas d’utilisateurs, donc chacun peut tout faire.',
  ],
  'no roles': ['sin roles', 'aucun rôle'],
  'no permissions': ['sin permisos', 'aucun droit'],
  read: ['leer', 'lire'],
  write: ['escribir', 'écrire'],
  'read and write': ['leer y escribir', 'lire et écrire'],
  'all keys': ['todas las claves', 'toutes les clés'],
  'The data has reached its quota. Delete keys and compact the history.': [
    'Los datos han alcanzado su cuota. Borre claves y compacte el historial.',
    'Les données ont atteint leur quota. Supprimez des clés et compactez l’historique.',
  ],
  'There are no alarms.': ['No hay alarmas.', 'Il n’y a pas d’alarmes.'],
  'member {id}': ['miembro {id}', 'membre {id}'],
  'The roles of the user {user} do not allow this.': [
    'Los roles del usuario {user} no lo permiten.',
    'Les rôles de l’utilisateur {user} ne le permettent pas.',
  ],
  'Log in': ['Iniciar sesión', 'Connexion'],
  'This cluster has users. You see what your roles allow.': [
    'Este clúster tiene usuarios. Verá lo que permitan sus roles.',
    'Ce cluster a des utilisateurs. Vous voyez ce que vos rôles permettent.',
  ],
  User: ['Usuario', 'Utilisateur'],
  Password: ['Contraseña', 'Mot de passe'],
  'log in': ['entrar', 'se connecter'],
  'log out {user}': ['salir ({user})', 'déconnecter {user}'],
  'authentication failed, invalid user ID or password': [
    'el usuario o la contraseña son incorrectos',
    'l’utilisateur ou le mot de passe est incorrect',
  ],
  prefix: ['prefijo', 'préfixe'],
  'The revision of each key on each node, for {shown} of {keys}. Differences are marked.': [
    'La revisión de cada clave en cada nodo, para {shown} de {keys}. Se marcan las diferencias.',
    'La révision de chaque clé sur chaque nœud, pour {shown} sur {keys}. Les différences sont marquées.',
  ],
  'keys by node': ['claves por nodo', 'clés par nœud'],
  file: ['archivo', 'fichier'],
  contents: ['contenido', 'contenu'],
  text: ['texto', 'texte'],
  hex: ['hex', 'hex'],
  copy: ['copiar', 'copier'],
  'a newer snapshot has replaced {path}': [
    'una instantánea más reciente ha sustituido a {path}',
    'un instantané plus récent a remplacé {path}',
  ],
  download: ['descargar', 'télécharger'],
  'the value is copied': ['se ha copiado el valor', 'la valeur est copiée'],
  'the browser does not allow copying': [
    'el navegador no permite copiar',
    'le navigateur ne permet pas de copier',
  ],
  'the proxy does not answer in time; the cluster may have no leader': [
    'el proxy no responde a tiempo; puede que el clúster no tenga líder',
    'le proxy ne répond pas à temps ; le cluster n’a peut-être pas de leader',
  ],
  'the proxy does not answer; try again when it is back': [
    'el proxy no responde; inténtelo de nuevo cuando vuelva',
    'le proxy ne répond pas ; réessayez à son retour',
  ],
  'the proxy has not answered, so it is unknown whether this was done; check before you try again':
    [
      'el proxy no ha respondido, así que no se sabe si se hizo; compruébelo antes de volver a intentarlo',
      'le proxy n’a pas répondu, on ne sait donc pas si cela a été fait ; vérifiez avant de réessayer',
    ],
  'the cluster has not answered, so it is unknown whether this was done; check before you try again':
    [
      'el clúster no ha respondido, así que no se sabe si se hizo; compruébelo antes de volver a intentarlo',
      'le cluster n’a pas répondu, on ne sait donc pas si cela a été fait ; vérifiez avant de réessayer',
    ],
  'this page is read-only: the setting CONTROL of the proxy is off': [
    'esta página es de solo lectura: el ajuste CONTROL del proxy está desactivado',
    'cette page est en lecture seule : le réglage CONTROL du proxy est désactivé',
  ],
  'the reverse proxy has refused the request (HTTP {status})': [
    'el proxy inverso ha rechazado la petición (HTTP {status})',
    'le proxy inverse a refusé la requête (HTTP {status})',
  ],
  'This dashboard needs a token': [
    'Este panel necesita un código de acceso',
    'Ce tableau de bord demande un jeton',
  ],
  'Paste the address with #token= that npm start has printed. For another cluster, enter the value of DASHBOARD_TOKEN: ask its operator, or look in the file .env on the host of the proxy.':
    [
      'Pegue la dirección con #token= que mostró npm start. Para otro clúster, escriba el valor de DASHBOARD_TOKEN: pídalo a quien lo administra, o búsquelo en el archivo .env de la máquina del proxy.',
      'Collez l’adresse avec #token= que npm start a affichée. Pour un autre cluster, saisissez la valeur de DASHBOARD_TOKEN : demandez-la à la personne qui le gère, ou cherchez-la dans le fichier .env de la machine du proxy.',
    ],
  Token: ['Código de acceso', 'Jeton'],
  'The proxy does not accept this token.': [
    'El proxy no acepta este código.',
    'Le proxy n’accepte pas ce jeton.',
  ],
  'open the dashboard': ['abrir el panel', 'ouvrir le tableau de bord'],
  'Keys, values and files are hidden without the token.': [
    'Sin el código de acceso, las claves, los valores y los archivos están ocultos.',
    'Sans le jeton, les clés, les valeurs et les fichiers sont masqués.',
  ],
  'enter the token': ['escribir el código', 'saisir le jeton'],
  'Without the token, root can see the cluster, but not its keys.': [
    'Sin el código de acceso, root puede ver el clúster, pero no sus claves.',
    'Sans le jeton, root peut voir le cluster, mais pas ses clés.',
  ],
  'Paste the address with #token= that the proxy has printed at its terminal. The token changes with each start.':
    [
      'Pegue la dirección con #token= que el proxy mostró en su terminal. El código cambia con cada arranque.',
      'Collez l’adresse avec #token= que le proxy a affichée dans son terminal. Le jeton change à chaque démarrage.',
    ],
  'If the proxy has no terminal': [
    'Si el proxy no tiene terminal',
    'Si le proxy n’a pas de terminal',
  ],
  'Run this on the host of the proxy, beside its file .env:': [
    'Ejecute esto en la máquina del proxy, junto a su archivo .env:',
    'Exécutez ceci sur la machine du proxy, à côté de son fichier .env :',
  ],
  'Then restart the proxy, reload this page, and enter the token.': [
    'Después reinicie el proxy, recargue esta página y escriba el código.',
    'Puis redémarrez le proxy, rechargez cette page et saisissez le jeton.',
  ],
  beginning: ['principio', 'début'],
  end: ['final', 'fin'],
  'place in the file': ['posición en el archivo', 'position dans le fichier'],
  'the whole file': ['el archivo entero', 'le fichier entier'],
  'bytes {first} to {end} of {bytes}': [
    'bytes {first} a {end} de {bytes}',
    'octets {first} à {end} sur {bytes}',
  ],
  '{path} has changed while it was read': [
    '{path} ha cambiado durante la lectura',
    '{path} a changé pendant la lecture',
  ],
  'Nothing was copied: {reason}': ['No se copió nada: {reason}', 'Rien n’a été copié : {reason}'],
  'No answer, and so an empty disk: {names}': [
    'Sin respuesta, y por tanto con el disco vacío: {names}',
    'Sans réponse, donc avec un disque vide : {names}',
  ],
  'A program waits for this lock. It loses its place in the queue.': [
    'Un programa espera este bloqueo. Perderá su lugar en la cola.',
    'Un programme attend ce verrou. Il perdra sa place dans la file.',
  ],
  'A program holds this lock. The next one gets it at once, while the first may still be working.':
    [
      'Un programa tiene este bloqueo. El siguiente lo obtendrá al instante, aunque el primero siga trabajando.',
      'Un programme détient ce verrou. Le suivant l’obtiendra aussitôt, même si le premier travaille encore.',
    ],
  'Running programs hold {keys} here, for a lock, an election or a registration. Another program can take over at once, while the first may still be working.':
    [
      'Hay programas en marcha que tienen aquí {keys}, para un bloqueo, una elección o un registro. Otro programa puede tomar el relevo al instante, aunque el primero siga trabajando.',
      'Des programmes en marche détiennent ici {keys}, pour un verrou, une élection ou un enregistrement. Un autre peut prendre le relais aussitôt, même si le premier travaille encore.',
    ],
  'This key could not be checked for a lock. A program that holds it loses it.': [
    'No se pudo comprobar si esta clave es un bloqueo. Un programa que la tenga la perderá.',
    'Impossible de vérifier si cette clé est un verrou. Un programme qui la détient la perdra.',
  ],
  'These keys are too many to check for locks. A program that holds one loses it.': [
    'Son demasiadas claves para buscar bloqueos. Un programa que tenga uno lo perderá.',
    'Ces clés sont trop nombreuses pour y chercher des verrous. Un programme qui en détient un le perdra.',
  ],
  'The pasted text had other line ends. All lines now end with {name}.': [
    'El texto pegado tenía otros finales de línea. Ahora todas las líneas terminan en {name}.',
    'Le texte collé avait d’autres fins de ligne. Toutes les lignes finissent maintenant par {name}.',
  ],
  'keep {name}': ['mantener {name}', 'garder {name}'],
  'keep both kinds, as hex': ['mantener ambos tipos, en hex', 'garder les deux sortes, en hex'],
  expired: ['caducada', 'expirée'],
  '{keys} expired': ['caducado: {keys}', 'expiré : {keys}'],
  'deleted, or its lease ended': [
    'borrada, o terminó su concesión',
    'supprimée, ou son bail a pris fin',
  ],
  'The time limit was removed.': ['Se quitó la caducidad.', 'L’échéance a été retirée.'],
  'Bound to the lease {id}.': ['Ligada a la concesión {id}.', 'Liée au bail {id}.'],
  'Time to live set, until {date}.': [
    'Tiempo de vida fijado, hasta el {date}.',
    'Durée de vie fixée, jusqu’au {date}.',
  ],
  'Only its program can bring this key back. Without its lease, a lock or a session would never end.':
    [
      'Solo su programa puede recuperar esta clave. Sin su concesión, un bloqueo o una sesión no terminaría nunca.',
      'Seul son programme peut rétablir cette clé. Sans son bail, un verrou ou une session ne finirait jamais.',
    ],
  'restore with this time': ['restaurar con este tiempo', 'restaurer avec cette durée'],
  'The older history is compacted, so earlier changes of this key are unknown.': [
    'El historial antiguo está compactado, así que se desconocen los cambios anteriores de esta clave.',
    'L’historique ancien est compacté : les changements antérieurs de cette clé sont donc inconnus.',
  ],
  'Undo leaves out keys with a lease or a time to live. Open such a key to see its history.': [
    'Deshacer omite las claves con concesión o tiempo de vida. Abra una de ellas para ver su historial.',
    'L’annulation ignore les clés avec un bail ou une durée de vie. Ouvrez une telle clé pour voir son historique.',
  ],
  'No further difference, up to the last key.': [
    'No hay más diferencias, hasta la última clave.',
    'Aucune autre différence, jusqu’à la dernière clé.',
  ],
  'Differences on this page: {count}.': [
    'Diferencias en esta página: {count}.',
    'Différences sur cette page : {count}.',
  ],
  'The nodes agree on these keys.': [
    'Los nodos coinciden en estas claves.',
    'Les nœuds concordent sur ces clés.',
  ],
  'The nodes that answer agree on these keys.': [
    'Los nodos que responden coinciden en estas claves.',
    'Les nœuds qui répondent concordent sur ces clés.',
  ],
  'The user {user} may not write here.': [
    'El usuario {user} no puede escribir aquí.',
    'L’utilisateur {user} ne peut pas écrire ici.',
  ],
  'the nodes have {size} MiB of files together, and the playground takes {limit} MiB': [
    'los nodos suman {size} MiB de archivos, y el simulador admite {limit} MiB',
    'les nœuds ont ensemble {size} Mio de fichiers, et le simulateur accepte {limit} Mio',
  ],
  'saving …': ['guardando …', 'enregistrement …'],
  'restore anyway': ['restaurar de todos modos', 'restaurer quand même'],
  'A save is on its way, and cannot be taken back.': [
    'El guardado está en curso y no se puede anular.',
    'L’enregistrement est en cours et ne peut pas être annulé.',
  ],
  'The deletion is on its way, and cannot be taken back.': [
    'El borrado está en curso y no se puede anular.',
    'La suppression est en cours et ne peut pas être annulée.',
  ],
  'Your save got no answer, so your text may be stored. Close the editor anyway?': [
    'El guardado no obtuvo respuesta, así que el texto puede estar guardado. ¿Cerrar el editor de todos modos?',
    'L’enregistrement est resté sans réponse : le texte est peut-être enregistré. Fermer l’éditeur quand même ?',
  ],
  'Nothing was deleted, because a key was created here meanwhile. If you confirm again, all new keys are deleted too.':
    [
      'No se borró nada, porque se creó una clave aquí mientras tanto. Con otra confirmación se borran también todas las claves nuevas.',
      'Rien n’a été supprimé, car une clé a été créée ici entre-temps. Une nouvelle confirmation supprime aussi toutes les nouvelles clés.',
    ],
  'A running program holds this key, for a lock, an election or a registration. Others may act on the value that you write.':
    [
      'Un programa en ejecución tiene esta clave, para un bloqueo, una elección o un registro. Otros pueden actuar según el valor que se escriba.',
      'Un programme en cours détient cette clé, pour un verrou, une élection ou une inscription. D’autres peuvent agir selon la valeur écrite.',
    ],
  'first page': ['primera página', 'première page'],
  'history of this name, even if deleted': [
    'historial de este nombre, aunque esté borrado',
    'historique de ce nom, même supprimé',
  ],
} as const;

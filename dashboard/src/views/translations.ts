/** Headings and buttons in the language of the lessons. The English text is the key; what is missing stays English. */
import { language, type Language } from '../state/lessons.js';

type Translated = Readonly<Record<Exclude<Language, 'en'>, string>>;

const TEXTS: Readonly<Record<string, Translated>> = {
  Nodes: { es: 'Nodos', fr: 'Nœuds' },
  Logs: { es: 'Registros', fr: 'Journaux' },
  Links: { es: 'Enlaces', fr: 'Liens' },
  Events: { es: 'Sucesos', fr: 'Événements' },
  Keys: { es: 'Claves', fr: 'Clés' },
  Files: { es: 'Ficheros', fr: 'Fichiers' },
  'Requests through the proxy': {
    es: 'Peticiones a través del proxy',
    fr: 'Requêtes par le proxy',
  },
  'Requests to': { es: 'Peticiones a', fr: 'Requêtes à' },
  important: { es: 'lo importante', fr: 'l’essentiel' },
  elections: { es: 'elecciones', fr: 'élections' },
  requests: { es: 'peticiones', fr: 'requêtes' },
  faults: { es: 'fallos', fr: 'pannes' },
  everything: { es: 'todo', fr: 'tout' },
  set: { es: 'escribir', fr: 'écrire' },
  get: { es: 'leer', fr: 'lire' },
  delete: { es: 'borrar', fr: 'supprimer' },
  start: { es: 'arrancar', fr: 'démarrer' },
  stop: { es: 'detener', fr: 'arrêter' },
  kill: { es: 'matar', fr: 'tuer' },
  pause: { es: 'pausar', fr: 'suspendre' },
  resume: { es: 'reanudar', fr: 'reprendre' },
  isolate: { es: 'aislar', fr: 'isoler' },
  'cut power': { es: 'cortar la corriente', fr: 'couper le courant' },
  'wipe disk': { es: 'borrar el disco', fr: 'effacer le disque' },
  'time out': { es: 'agotar el plazo', fr: 'expirer le délai' },
  'make leader': { es: 'hacer líder', fr: 'nommer leader' },
  'add node': { es: 'añadir un nodo', fr: 'ajouter un nœud' },
  'align timers': { es: 'igualar los plazos', fr: 'aligner les délais' },
  stalls: { es: 'se atasca', fr: 'se bloque' },
  'is full': { es: 'está lleno', fr: 'est plein' },
  fails: { es: 'falla', fr: 'tombe en panne' },
  works: { es: 'funciona', fr: 'fonctionne' },
  'remove all faults': { es: 'quitar todos los fallos', fr: 'supprimer toutes les pannes' },
  'faults are active': { es: 'hay fallos activos', fr: 'des pannes sont actives' },
  'network and timers': { es: 'red y plazos', fr: 'réseau et délais' },
  'live cluster': { es: 'clúster real', fr: 'cluster réel' },
  playground: { es: 'simulador', fr: 'simulateur' },
  'copy into playground': { es: 'copiar al simulador', fr: 'copier dans le simulateur' },
  link: { es: 'enlace', fr: 'lien' },
  save: { es: 'guardar', fr: 'enregistrer' },
  open: { es: 'abrir', fr: 'ouvrir' },
  newest: { es: 'lo último', fr: 'le plus récent' },
  'continue here': { es: 'seguir desde aquí', fr: 'continuer d’ici' },
};

/** If a component calls it while rendering, the component updates when the language changes. */
export function translated(text: string): string {
  const { value } = language;
  return value === 'en' ? text : (TEXTS[text]?.[value] ?? text);
}

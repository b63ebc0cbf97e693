/**
 * The icons of the dashboard's buttons. They are SVG paths on a grid of 16 by 16, because symbols from a font look too
 * different between systems. The button must have a label of its own for screen readers.
 */
const PATHS = {
  right: 'M6 3.5 10.5 8 6 12.5',
  down: 'M3.5 6 8 10.5 12.5 6',
  left: 'M10 3.5 5.5 8 10 12.5',
  play: 'M5 3v10l8-5z',
  pause: 'M5.5 3v10M10.5 3v10',
  back: 'M4 3.5v9M12 3.5v9L6.5 8z',
  forward: 'M12 3.5v9M4 3.5v9L9.5 8z',
  again: 'M3 8a5 5 0 1 0 1.5-3.5L3 6M3 2.5V6h3.5',
  list: 'M3 4h10M3 8h10M3 12h10',
  link: 'M6.5 5H5a3 3 0 0 0 0 6h1.5M9.5 5H11a3 3 0 0 1 0 6H9.5M5.5 8h5',
  close: 'M4 4l8 8M12 4l-8 8',
  clock: 'M8 2.5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 0 0 0-11M8 5v3l2 1.5',
  bin: 'M3 4.5h10M6.5 4.5v-2h3v2M4.5 4.5l.5 9h6l.5-9',
} as const;

type ButtonProps = {
  name: keyof typeof PATHS;
  label: string;
  disabled?: boolean;
  onClick: () => void;
};

export function IconButton({ name, label, disabled = false, onClick }: ButtonProps) {
  return (
    <button type="button" aria-label={label} title={label} disabled={disabled} onClick={onClick}>
      <Icon name={name} />
    </button>
  );
}

export function Icon({ name }: { name: keyof typeof PATHS }) {
  return (
    <svg class="symbol" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
